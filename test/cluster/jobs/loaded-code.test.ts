import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { promisify } from 'node:util'
import { COMMANDS } from '../../../src/cli/command-table.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { createProgram } from '../../../src/cli/program.js'
import { MAIN } from '../../support/harness/cli.js'

describe('the code that a command loads', () => {
  let cluster: LocalCluster
  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1 })
  })
  after(() => cluster.stop())

  /** The coverage of V8 lists every script that has run, including those of Node.js. */
  async function loadedBy(line: string) {
    const directory = mkdtempSync(join(cluster.directory, 'coverage-'))
    const env = { ...process.env, NODE_V8_COVERAGE: directory }
    const args = [MAIN, '--connect', cluster.addresses, ...line.split(' ')]
    await promisify(execFile)(process.execPath, args, { env, timeout: 60_000 })
    const urls = readdirSync(directory)
      .flatMap((file): { url: string }[] => JSON.parse(readFileSync(join(directory, file), 'utf8')).result)
      .map(({ url }) => url)
    const files = urls.filter((url) => url.includes('/dist/programs/'))
    const sources = files.flatMap(
      (url): string[] => JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')).sources,
    )
    const commands = sources.flatMap((source) => /cli\/commands\/([\w-]+)/.exec(source)?.[1] ?? [])
    return { builtins: urls.filter((url) => url.startsWith('node:')), files, sources, commands }
  }

  for (const name of ['lock', 'once'])
    it(`${name} loads a few files, with no other command and no HTTP client`, async () => {
      const { builtins, files, sources, commands } = await loadedBy(`${name} ${name} -- true`)
      assert.deepEqual(commands, [name])
      assert.ok(files.length <= 6, files.join('\n'))
      assert.ok(builtins.includes('node:child_process'))
      assert.deepEqual(
        builtins.filter((url) => /^node:http|undici/.test(url)),
        [],
      )
      for (const single of ['jobs/wrapper/descriptors', 'process/terminal'])
        assert.equal(sources.filter((source) => source.includes(single)).length, 1, single)
    })

  it('a command without a bundle of its own loads no other command', async () => {
    assert.deepEqual((await loadedBy('sessions')).commands, ['sessions'])
  })

  it('each command is listed under its own name', () => {
    const names = createProgram([]).commands.map((command) => command.name())
    assert.deepEqual(Object.values(COMMANDS).flatMap(Object.keys), names)
  })
})
