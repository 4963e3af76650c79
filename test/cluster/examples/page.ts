import assert from 'node:assert/strict'
import { fileURLToPath } from 'node:url'
import { type Ended, Program } from '../../support/harness/program.js'
import { blocksOf, commandsIn, outputPattern, type ShownCommand } from '../../support/pages.js'

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url))

/** Returns all commands that the page shows, in order. */
export function shown(): ShownCommand[] {
  return blocksOf('examples/README.md', { language: 'console' }).flatMap(commandsIn)
}

/** An example as a real process, started by the command of the page, and compared with the output below it. */
export class Example extends Program {
  readonly #lines: readonly RegExp[]

  /** @param insteadOf replacements for values that the page can't know: addresses, directories */
  constructor(command: string, env: NodeJS.ProcessEnv, insteadOf: Readonly<Record<string, string>> = {}) {
    const found = shown().find((it) => it.command === command)
    assert.ok(found !== undefined, `examples/README.md does not show: ${command}`)
    const [program, ...args] = command.split(' ').map((word) => insteadOf[word] ?? word)
    super(program === 'node' ? process.execPath : program!, args, { env, cwd: ROOT })
    this.#lines = found.lines.map((line) => outputPattern([line]))
  }

  /** Resolves when it has printed the lines of the page, in this order; numbers may differ. */
  async printsAsShown(): Promise<void> {
    let from = 0
    for (const pattern of this.#lines) {
      const line = await this.line(pattern, from)
      from = this.lines.indexOf(line) + 1
    }
  }

  /** Resolves when it has exited with 0, and has printed exactly the lines of the page. */
  async endsAsShown(withinMs?: number): Promise<Ended> {
    const ended = await this.ended(withinMs)
    assert.deepEqual([ended.code, ended.stderr], [0, ''])
    const printed = ended.stdout.trimEnd().split('\n')
    assert.equal(printed.length, this.#lines.length, ended.stdout)
    for (const [k, line] of printed.entries()) assert.match(line, this.#lines[k]!)
    return ended
  }
}
