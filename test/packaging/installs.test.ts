import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { fullTest, LEFT_TO_FULL_RUN } from '../support/full-run.js'
import { Program } from '../support/harness/program.js'
import { commandsSuite } from '../unit/cli/commands/commands-suite.js'
import { TABLE } from '../unit/cli/commands/table.js'
import { commitCheckout, run } from './installing.js'
import { LocalRegistry } from './local-registry.js'

const PROGRAM = `
  import { connect } from 'lockkeeper'
  const keeper = await connect(process.argv[1])
  console.log(await keeper.withLock('a', (lock) => lock.token))
  await keeper.close()`

const STORY = /refuses\s+it.*The killed node rejoins.*All processes are stopped/s
const ONLY_COMMON_JS = '--no-experimental-require-module'

describe('from a fresh clone', () => {
  const root = mkdtempSync(join(tmpdir(), 'lockkeeper-installs-'))
  const origin = join(root, 'origin')
  const clone = join(root, 'clone')
  let registry: LocalRegistry
  let env: NodeJS.ProcessEnv
  let tarball: string

  function folder(name: string): string {
    mkdirSync(join(root, name))
    return join(root, name)
  }

  function runIn(cwd: string, ...command: readonly string[]): Promise<string> {
    return run(command, { cwd, env })
  }

  async function assertWorks(command: string, application?: string): Promise<void> {
    await using node = new Program(command, ['dev', '--port', '0', '--temporary'], { cwd: root })
    const { text } = await node.line(/is ready/)
    const [, address = ''] = /clients at (\S+),/.exec(text)!
    const lock = ['lock', 'a', '--connect', address, '--wait', '1m', '--', 'echo', 'held']
    assert.equal(await runIn(root, command, ...lock), 'held\n')
    const page = `http://${/admin at (\S+),/.exec(text)![1]}/`
    const [, script] = /src="([^"]+\.js)"/.exec(await (await fetch(page)).text())!
    assert.equal((await fetch(new URL(script!, page))).status, 200)
    if (application !== undefined) {
      const token = await runIn(application, 'node', '--input-type=module', '-e', PROGRAM, address)
      assert.ok(Number(token) > 1, token)
    }
    node.signal('SIGTERM')
    assert.equal((await node.ended()).code, 0)
  }

  before(async () => {
    registry = await LocalRegistry.start()
    env = registry.environment(join(root, 'cache'))
    await commitCheckout(origin)
    await runIn(root, 'git', 'clone', '-q', origin, clone)
    tarball = join(clone, (await runIn(clone, 'npm', 'pack', '--silent')).trim())
  })
  after(() => {
    registry[Symbol.dispose]()
    rmSync(root, { recursive: true })
  })

  it('the quickstart plays its story, with at most 160 MB', async (t) => {
    const story = await runIn(clone, 'scripts/quickstart')
    assert.match(story, STORY)
    // If the install script of esbuild has run in this checkout, the registry serves a second copy of its binary.
    const sizes = await runIn(
      clone,
      'du',
      '-skc',
      '--exclude=node_modules/esbuild/bin',
      'node_modules',
      'dist',
    )
    const mb = (Number(/(\d+)\ttotal/.exec(sizes)![1]) * 1024) / 1e6
    t.diagnostic(`${Math.round(mb)} MB`)
    assert.ok(mb <= 160, sizes)
  })

  fullTest('the quickstart plays its story with TLS', async () => {
    assert.match(await runIn(clone, 'scripts/quickstart', '--secure'), STORY)
  })

  describe('the file of "npm pack", installed in an empty folder', () => {
    const application = folder('local')
    const command = join(application, 'node_modules/.bin/lockkeeper')
    before(() => runIn(application, 'npm', 'install', '--prefix', '.', tarball))

    it('has a server and a client', () => assertWorks(command, application))

    describe('every command', { skip: LEFT_TO_FULL_RUN }, () => commandsSuite(command, TABLE))

    it('has every entry point, for import and for require', async () => {
      const { exports, peerDependencies } = JSON.parse(readFileSync('package.json', 'utf8'))
      await runIn(application, 'npm', 'install', ...Object.keys(peerDependencies))
      for (const name of Object.keys(exports).map((path) => join('lockkeeper', path))) {
        const names = (loaded: string): string => `console.log(Object.keys(${loaded}).sort().join())`
        const imported = await runIn(
          application,
          'node',
          '--input-type=module',
          '-e',
          names(`await import('${name}')`),
        )
        const file = await runIn(application, 'node', ONLY_COMMON_JS, '-p', `require.resolve('${name}')`)
        // NestJS itself is an ES module.
        const flags = name.endsWith('nestjs') ? [] : [ONLY_COMMON_JS]
        const required = await runIn(application, 'node', ...flags, '-e', names(`require('${file.trim()}')`))
        assert.match(imported, /^\w/, name)
        assert.equal(required, imported, name)
      }
    })
  })

  fullTest('the file of "npm pack" installs globally', async () => {
    const prefix = folder('global')
    await runIn(root, 'npm', 'install', '--global', '--prefix', prefix, tarball)
    await assertWorks(join(prefix, 'bin/lockkeeper'))
  })

  fullTest('the repository installs as a dependency', async () => {
    const application = folder('git')
    await runIn(application, 'npm', 'install', `git+file://${origin}`)
    await assertWorks(join(application, 'node_modules/.bin/lockkeeper'), application)
  })

  fullTest('"npm run pack:client" makes the package lockkeeper-client', async () => {
    const file = (await runIn(clone, 'npm', 'run', '--silent', 'pack:client')).trim()
    assert.match(file, /^lockkeeper-client-[\d.]+\.tgz$/)
    assert.match(await runIn(clone, 'tar', '-tzf', file), /^package\/esm\/index\.js$/m)
  })
})
