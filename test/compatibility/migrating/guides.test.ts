// runner: full-only

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ScheduledRun } from '../../../src/client/index.js'
import { testCluster } from '../../../src/testing/index.js'
import { buildJava } from '../../clients/tools.js'
import { MAIN } from '../../support/harness/cli.js'
import { DevNode } from '../../support/harness/dev-node.js'
import { needs } from '../../support/needs.js'
import { PageProject } from '../../support/page-project.js'
import { NO_POSTGRES, NO_REDIS } from '../guards/database-server.js'
import {
  CLASS_PATH,
  consul,
  etcd,
  JAVA,
  NO_JAVA,
  postgres,
  redis,
  untilReady,
  zookeeper,
} from './old-systems.js'

/** The work, in each language. It fails if another process is at it, and lasts until the test creates the file `$RUN.done`. */
const WORK = {
  charge: `#!/bin/sh
    mkdir "$RUN.busy" || exit
    echo "charging $LOCKKEEPER_TOKEN"
    while [ -d "$RUN.busy" ] && [ ! -e "$RUN.done" ]; do sleep 0.05; done
    rmdir "$RUN.busy"`,
  'orders.mjs': `
    import { spawn } from 'node:child_process'
    import { once } from 'node:events'
    export const charge = ({ token = '' }) =>
      once(spawn('./charge', { stdio: 'inherit', env: { ...process.env, LOCKKEEPER_TOKEN: token } }), 'exit')`,
  'Orders.java': `
    class Orders {
      static void charge(long... token) throws Exception {
        var process = new ProcessBuilder("./charge").inheritIO();
        for (long it : token) process.environment().put("LOCKKEEPER_TOKEN", "" + it);
        process.start().waitFor();
      }
    }`,
  lockkeeper: `#!/bin/sh\nexec '${process.execPath}' '${MAIN}' "$@"`,
}

const NO_ETCD = needs('etcd', 'etcdctl')
const GUIDES = [
  ['redlock-before.mjs', 'redlock-after.mjs', redis, NO_REDIS],
  ['etcd3-before.mjs', 'etcd3-after.mjs', etcd, NO_ETCD],
  ['etcdctl-before.sh', 'etcdctl-after.sh', etcd, NO_ETCD],
  ['advisory-before.mjs', 'advisory-after.mjs', postgres, NO_POSTGRES],
  ['consul-before.sh', 'consul-after.sh', consul, needs('consul')],
  ['CuratorBefore.java', 'JavaAfter.java', zookeeper, NO_JAVA],
] as const

function commandOf(file: string): string[] {
  if (file.endsWith('.java')) return [...JAVA, file.replace('.java', '')]
  return [file.endsWith('.sh') ? 'sh' : process.execPath, file]
}

describe('docs/use/migrating.md', () => {
  const project = new PageProject('docs/use/migrating.md')
  const node = new DevNode()
  let lockkeeper: NodeJS.ProcessEnv
  before(async () => {
    for (const [name, text] of Object.entries(WORK)) project.write(name, text)
    const { clients, admin } = await node.ready()
    lockkeeper = { LOCKKEEPER_ADDRESSES: clients, LOCKKEEPER_URLS: `http://${admin}` }
    const sources = ['Orders.java', 'CuratorBefore.java', 'JavaAfter.java']
    if (NO_JAVA) return
    await buildJava()
    await project.run('javac', '-proc:none', '-cp', CLASS_PATH, '-d', '.', ...sources)
  })
  after(async () => {
    project[Symbol.dispose]()
    await node[Symbol.asyncDispose]()
  })

  const start = (file: string, env: NodeJS.ProcessEnv) =>
    project.start(commandOf(file), { ...env, RUN: file })

  /** Resolves with the tokens of two processes. */
  async function takeTurns(file: string, env: NodeJS.ProcessEnv): Promise<number[]> {
    await using first = start(file, env)
    await using second = start(file, env)
    await Promise.any([first.line(/charging/), second.line(/charging/)])
    // Time for the other one to get in, if nothing keeps it out. With a lock, any time passes the test.
    await sleep(1_000)
    project.write(`${file}.done`, '')
    return [await first.ended(), await second.ended()].map(({ code, stdout, stderr }) => {
      assert.equal(code, 0, stderr)
      assert.match(stdout, /charging/, stderr)
      return Number(/charging (\d*)/.exec(stdout)![1])
    })
  }

  for (const [old, migrated, startSystem, skip] of GUIDES) {
    it(`${old} lets two processes take turns`, { skip }, async () => {
      const system = await startSystem(project)
      await using _ = system.server
      await untilReady(project, system)
      await takeTurns(old, system.env)
    })

    it(`${migrated} lets them take turns, each with its token`, {
      skip: migrated.endsWith('.java') && NO_JAVA,
    }, async () => {
      const [first, second] = await takeTurns(migrated, lockkeeper)
      assert.ok(first! > 0 && second! > 0 && first !== second, `tokens ${first} and ${second}`)
    })
  }

  it('flock-before.sh and flock-after.sh let two processes take turns', {
    skip: needs('flock'),
  }, async () => {
    await takeTurns('flock-before.sh', {})
    assert.equal(new Set(await takeTurns('flock-after.sh', lockkeeper)).size, 2)
  })

  it('shedlock-after.sh skips the job while it runs, and soon afterwards', async () => {
    const run = () => start('shedlock-after.sh', lockkeeper)
    await using first = run()
    await first.line(/charging/)
    assert.equal((await run().ended()).code, 75)
    project.write('shedlock-after.sh.done', '')
    assert.equal((await first.ended()).code, 0)
    assert.equal((await run().ended()).code, 75)
  })

  it('shedlock-after.mjs runs on one host, and the others report it if that fails', async ({ mock }) => {
    const onError = mock.method(console, 'error', () => undefined)
    const { scheduleNightly } = await import(join(project.directory, 'shedlock-after.mjs'))
    const t = await testCluster({ now: new Date('2026-01-01T01:59:59+01:00') })
    const runs: ScheduledRun[] = []
    const charge = (run: ScheduledRun) => new Promise(() => runs.push(run))
    for (let host = 0; host < 3; host++) scheduleNightly(await t.connect(), charge)
    await t.advance('20s')
    assert.equal(runs.length, 1)
    t.freeze(runs[0]!)
    await t.advance('20s')
    assert.equal(runs.length, 1)
    assert.ok(onError.mock.calls.some(({ arguments: [error] }) => error.outcome === 'unknown'))
  })

  it('names no program that is not run here', () => {
    const tested = [
      ...GUIDES.flatMap((guide) => guide.slice(0, 2)),
      'flock-before.sh',
      'flock-after.sh',
      'shedlock-after.sh',
      'shedlock-after.mjs',
    ]
    assert.deepEqual([...project.files.keys()].sort(), tested.sort())
  })
})
