// runner: full-only

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { eventually, within } from '../../support/harness/eventually.js'
import { needs } from '../../support/needs.js'
import { PageProject } from '../../support/page-project.js'
import { RawRedisClient } from '../../unit/gateway/redis/raw-client.js'

const JARS = resolve('node_modules/.cache/java-clients')
const QUICK_START = '-XX:TieredStopAtLevel=1'
const WITHIN_MS = 150_000
const NAMES = {
  'jetcd-lock': 'jetcd-lock',
  'jetcd-election': 'jetcd-election',
  shedlock: 'job-lock:default:shedlock',
  SPIN_LOCK: 'orders:SPIN_LOCK',
  PUB_SUB_LOCK: 'orders:PUB_SUB_LOCK',
  leader: 'orders:leader',
}

const withEach = (step) => Promise.all(Object.entries(NAMES).map(([library, name]) => step(library, name)))
const portOf = (address: string) => address.split(':')[1]

function balancerConfig(cluster: LocalCluster, redis: string, etcd: string): string {
  const config = readFileSync('cluster-configs/haproxy.cfg', 'utf8')
    .replace(/127\.0\.0\.1:([26])379/g, (_, digit) => (digit === '6' ? redis : etcd))
    .replace(
      /10\.0\.0\.(\d):7401 port 7301/g,
      (_, id) => `${cluster.redisAddresses[id - 1]} port ${portOf(cluster.adminAddresses[id - 1])}`,
    )
    .replace(/10\.0\.0\.(\d):7101/g, (_, id) => cluster.clientAddresses[id - 1])
  assert.doesNotMatch(config, /^ +server \w+ (?!127\.)/m)
  return config
}

async function nodeBehind(balancer: string, cluster: LocalCluster) {
  using client = await RawRedisClient.connect(balancer)
  const reply = await client.line('SENTINEL get-master-addr-by-name lockkeeper')
  const index = cluster.redisAddresses.findIndex((address) => reply.endsWith(` ${portOf(address)}`))
  return cluster.nodes[index] ?? assert.fail(reply)
}

it('the Java libraries of the pages on etcd and Redis, behind HAProxy', {
  skip:
    needs('haproxy') ||
    (!existsSync(`${JARS}/installed`) && 'needs the libraries of test/compatibility/jetcd/install'),
  timeout: 500_000,
}, async (t) => {
  using project = new PageProject('docs/use/etcd.md', 'docs/use/redis.md')
  const classPath = ['-cp', `${project.directory}:${JARS}/*`]
  const sources = ['EtcdLease.java', 'Locks.java', resolve('test/compatibility/jetcd/programs/Holders.java')]
  await project.run('javac', `-J${QUICK_START}`, '-proc:none', ...classPath, '-d', '.', ...sources)
  await using cluster = await LocalCluster.start({ hasRedis: true })
  await cluster.settled()
  const [redis, etcd] = await freeAddresses(2)
  project.write('haproxy.cfg', balancerConfig(cluster, redis, etcd))
  await project.run('haproxy', '-c', '-f', 'haproxy.cfg')
  await using _balancer = project.start(['haproxy', '-db', '-f', 'haproxy.cfg'])
  await using keeper = await connect(cluster.addresses, { ttlMs: 30_000 })

  const java = spawn('java', [QUICK_START, ...classPath, 'Holders', portOf(redis), portOf(etcd)], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  t.after(() => java.kill('SIGKILL'))
  const replies = new EventEmitter()
  createInterface(java.stdout).on('line', (line) => replies.emit(line.split(' ')[0], line))
  async function ask(library: string, action: string): Promise<string> {
    java.stdin.write(`${library} ${action}\n`)
    return (await within(`${library}: ${action}`, WITHIN_MS, once(replies, library)))[0]
  }
  const tokenOf = async (_, name) => (await keeper.get(name)).holders[0]?.token

  /** The library releases, waits for a native holder, and then excludes it. */
  const takeTurns = (pollSeconds: number) =>
    withEach(async (library, name) => {
      assert.equal(await ask(library, 'release'), `${library} released`)
      const native = await keeper.lock(name, { waitMs: 25_000 })
      const taken = ask(library, `take ${pollSeconds}`)
      assert.equal(await Promise.race([taken, sleep(1_000, 'waits')]), 'waits')
      await native.release()
      const [reply, token] = [await taken, await tokenOf(library, name)]
      assert.equal(reply, `${library} holds ${library.startsWith('jetcd') ? token : 0}`)
      assert.ok(token > native.token)
      assert.equal(await keeper.tryLock(name), null)
      return token
    })

  await t.test('take turns with a native client, whose release wakes them', async () => {
    await withEach(async (library) => assert.match(await ask(library, 'take 1'), / holds /))
    await takeTurns(3_600)
  })

  let serving = await nodeBehind(redis, cluster)
  await t.test('leave a frozen node, which does not release their next holds when it continues', async () => {
    const coreAndGateway = -serving.pid
    let tokens: number[]
    process.kill(coreAndGateway, 'SIGSTOP')
    try {
      tokens = await takeTurns(2)
      serving = await nodeBehind(redis, cluster)
    } finally {
      process.kill(coreAndGateway, 'SIGCONT')
    }
    await cluster.settled()
    await sleep(2_000)
    assert.deepEqual(await withEach(tokenOf), tokens)
  })

  await t.test('keep their locks and go on after their node is killed', async () => {
    // Spring gives up its leadership if a renewal is in progress.
    const heldTokens = () => withEach((library, name) => library === 'leader' || tokenOf(library, name))
    const tokens = await heldTokens()
    await serving.kill()
    await eventually('another node serves', WITHIN_MS, () =>
      nodeBehind(redis, cluster).catch(() => undefined),
    )
    assert.deepEqual(await heldTokens(), tokens)
    await takeTurns(2)
  })
})
