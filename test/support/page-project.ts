import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { Program } from './harness/program.js'
import { blocksOf } from './pages.js'

const RUN_MS_MAX = 200_000

/** The files that pages of the docs show, in a directory. It is within this package, so they can import it and its dependencies. */
export class PageProject implements Disposable {
  readonly directory = mkdtempSync(resolve('dist/page-project-'))
  /** By name, as the pages show them. */
  readonly files = new Map<string, string>()

  constructor(...pages: readonly string[]) {
    for (const { file, code } of pages.flatMap((page) => blocksOf(page)))
      if (file !== undefined) {
        this.files.set(file, code)
        this.write(file, code)
      }
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.directory, name), text, { mode: 0o755 })
  }

  start([program, ...args]: readonly string[], env: NodeJS.ProcessEnv = {}): Program {
    const PATH = [this.directory, resolve('node_modules/.bin'), process.env.PATH].join(':')
    // With NODE_TEST_CONTEXT, `node --test` would run nothing.
    return new Program(program!, args, {
      cwd: this.directory,
      env: { PATH, NODE_TEST_CONTEXT: undefined, NO_COLOR: '1', ...env },
    })
  }

  /** Resolves with the output. Rejects unless the exit code is 0. */
  async run(...command: readonly string[]): Promise<string> {
    await using program = this.start(command)
    const { code, stdout, stderr } = await program.ended(RUN_MS_MAX)
    assert.equal(code, 0, stdout + stderr)
    return stdout + stderr
  }

  [Symbol.dispose](): void {
    rmSync(this.directory, { recursive: true, force: true })
  }
}
