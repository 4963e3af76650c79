import assert from 'node:assert/strict'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { after, before, it } from 'node:test'
import { build } from 'esbuild'
import { fullTest } from '../support/full-run.js'
import { Program, type ProgramOptions } from '../support/harness/program.js'
import { OneNode } from '../unit/service/one-node.js'
import { run } from './installing.js'

const TOOLS = resolve('test/packaging/tools/node_modules')
const skip = !existsSync(TOOLS) && 'needs "npm install --ignore-scripts" in test/packaging/tools'
const TIMEOUT = '--testTimeout=120000'

/** Both JavaScript and TypeScript. The first grant starts the thread for renewals, whose failure is reported. */
const WORK = `
async function work() {
  if (!(StaleTokenError.prototype instanceof LockkeeperError)) throw new Error('there are two copies of the client')
  const options = { ttlMs: 60_000, connectTimeoutMs: 60_000 }
  const keeper = await connect(String(process.env.ADDRESS), options)
  let trouble = ''
  keeper.onReport(({ topic, message }) => (trouble += topic === 'noThread' ? message : ''))
  const lock = await keeper.lock('orders/42')
  await new Promise((resolve) => setTimeout(resolve, 500))
  await keeper.close({ waitFor: 'work' })
  return trouble || 'token ' + lock.token.toFixed()
}
`
const STUBBED = ['Keeper', 'Lock', 'Permits', 'Leadership', 'Election', 'Semaphore', 'Schedule']
const PRINT = 'work().then(console.log)'
const TEST = "test('takes a lock', async () => expect(await work()).toMatch(/^token/))"

/** An application outside of this repository, which installs one of our packages before the tests of the enclosing suite. */
export class Application {
  readonly #parent = mkdtempSync(join(tmpdir(), 'lockkeeper-package-'))
  readonly directory = join(this.#parent, 'application')
  /** A directory from which no package can be found. */
  readonly elsewhere = join(this.#parent, 'elsewhere')
  /** Imports the package, and defines `work`. */
  readonly source: string
  tarball = ''
  #node: OneNode | undefined

  /** `install` is called when `tarball` is there. */
  constructor(
    readonly packageName: string,
    packageDirectory: string,
    install: (app: Application) => Promise<unknown>,
  ) {
    this.source = `
      import { connect, LockkeeperError } from '${packageName}'
      import { StaleTokenError } from '${packageName}/guards'${WORK}`
    before(async () => {
      mkdirSync(this.directory)
      this.write('package.json', '{}')
      this.tarball = (
        await this.run('npm', 'pack', '--silent', '--ignore-scripts', resolve(packageDirectory))
      ).trim()
      await install(this)
      this.#node = await OneNode.start()
    })
    after(async () => {
      await this.#node?.stop()
      rmSync(this.#parent, { recursive: true })
    })
  }

  /** Returns the path. */
  write(name: string, text: string): string {
    writeFileSync(join(this.directory, name), text)
    return join(this.directory, name)
  }

  run(...command: readonly string[]): Promise<string> {
    return run(command, this.#surroundings)
  }

  start(command: string, ...args: readonly string[]): Program {
    return new Program(command, args, this.#surroundings)
  }

  get #surroundings(): ProgramOptions {
    const env = { ADDRESS: this.#node?.address, DO_NOT_TRACK: '1', NEXT_TELEMETRY_DISABLED: '1' }
    return { cwd: this.directory, env }
  }

  async assertLocks(file: string, runtime = process.execPath): Promise<void> {
    assert.match(await this.run(runtime, file), /^token \d+\n$/)
  }
}

/** What holds for both packages. */
export function packageSuite(app: Application): void {
  runtimeTests(app)
  toolTests(app)

  it('has the check of a token in SQL', () => {
    for (const file of ['clients/sql/postgres.sql', 'clients/sql/mysql.sql'])
      assert.equal(
        readFileSync(join(app.directory, 'node_modules', app.packageName, file), 'utf8'),
        readFileSync(file, 'utf8'),
      )
  })
}

function runtimeTests(app: Application): void {
  const program = (): string => app.write('program.mjs', app.source + PRINT)

  it('works in an ES module', () => app.assertLocks(program()))

  it('works in CommonJS, with the same classes', async () => {
    const source = app.source.replace(/import (.*) from (.*)/g, 'const $1 = require($2)')
    const same = `import('${app.packageName}').then((esm) => esm.connect === connect && ${PRINT})`
    await app.assertLocks(app.write('program.cjs', source + same))
  })

  fullTest('works in Bun', { skip }, async () => {
    const [platform = ''] = readdirSync(`${TOOLS}/@oven`)
    await app.assertLocks(program(), `${TOOLS}/@oven/${platform}/bin/bun`)
  })

  for (const format of ['esm', 'cjs'] as const)
    it(`works in one file that esbuild has made, as ${format}`, async () => {
      const outfile = join(app.elsewhere, format === 'esm' ? 'esbuild.mjs' : 'esbuild.cjs')
      await build({ entryPoints: [program()], bundle: true, minify: true, platform: 'node', format, outfile })
      await app.assertLocks(outfile)
    })
}

function toolTests(app: Application): void {
  fullTest('works in Vitest', async () => {
    const file = app.write('vitest.test.ts', `import { expect, test } from 'vitest'${app.source}${TEST}`)
    await app.run(resolve('node_modules/.bin/vitest'), 'run', '--no-cache', TIMEOUT, file)
  })

  fullTest('works in Jest with the defaults of ts-jest, and so does the test kit', { skip }, async () => {
    const types = ['jest', 'node'].map(
      (name) => `/// <reference path="${TOOLS}/@types/${name}/index.d.ts" />\n`,
    )
    const kit = `
      import { testCluster } from '${app.packageName}/testing'
      test('has a test kit', async () => void (await (await testCluster()).connect()))`
    const file = app.write('jest.test.ts', types.join('') + app.source + TEST + kit)
    app.write('jest.config.json', JSON.stringify({ transform: { '\\.ts$': `${TOOLS}/ts-jest` } }))
    await app.run(`${TOOLS}/.bin/jest`, '--cacheDirectory=../cache', TIMEOUT, file)
  })

  it('has types for ES modules and CommonJS that need only those of Node.js, and that a program can stub', async () => {
    const source = `${app.source}export * from '${app.packageName}/testing'
      import type * as all from '${app.packageName}'
      ${STUBBED.map((type) => `export const stub${type} = (parts: Partial<all.${type}>) => ({ ...parts })`).join('\n')}
      export const logged = (run: all.ScheduledRun): Record<string, unknown> => run
      export interface Run extends all.ScheduledRun { attempt: number }
      export const due = (run: Run): Date | undefined => run.due`
    const files = ['typed.mts', 'typed.cts'].map((name) => app.write(name, source))
    const options = [
      '--noEmit',
      '--declaration',
      '--strict',
      '--module',
      'nodenext',
      '--target',
      'es2022',
      '--types',
      'node',
    ]
    await app.run(
      resolve('node_modules/.bin/tsc'),
      ...options,
      '--typeRoots',
      resolve('node_modules/@types'),
      ...files,
    )
  })
}
