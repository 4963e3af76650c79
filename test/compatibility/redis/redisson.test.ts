// runner: full-only

import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createConnection, createServer } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { pipeline } from 'node:stream'
import { after, before, describe, it, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { parseAddress } from '../../../src/platform/net/address.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { DatabaseServer, NO_REDIS } from '../guards/database-server.js'
import { CURRENT, needsCurrentClients } from './programs.js'

/** A third of this exceeds the timeout of the worker, so a lock survives an extension that gets no reply. */
const WATCHDOG_MS = 18_000
const VERSIONS = [3, 4]
const SCENARIO = [
  ['state', /^false false 0$/],
  ['lock', /^locked$/],
  ['try', /^true$/],
  ['state', /^true true 2$/],
  ['unlock', /^unlocked$/],
  ['state', /^true true 1$/],
  ['unlock', /^unlocked$/],
  ['unlock', /IllegalMonitorStateException/],
  ['lease', /^true$/],
  ['force', /^true$/],
  ['force', /^false$/],
] as const

/** Returns a function that lets the worker perform one action. */
function startWorker(t: Pick<TestContext, 'after'>, version: number, url: string, options: string[] = []) {
  const [java, ...args] = CURRENT.redisson(version)
  const child = spawn(java, [`-DwatchdogMs=${WATCHDOG_MS}`, ...options, ...args, url])
  t.after(() => child.kill('SIGKILL'))
  const errors = child.stderr.toArray()
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  return async (action: string, name: string): Promise<string> => {
    child.stdin.write(`${action} ${name}\n`)
    return (await lines.next()).value ?? assert.fail((await errors).join(''))
  }
}

describe('unmodified Redisson 3 and 4, with TLS and roles', {
  skip: needsCurrentClients(),
  timeout: 240_000,
}, () => {
  let cluster: LocalCluster
  let keeper: Awaited<ReturnType<typeof connect>>
  let workers: ReturnType<typeof startWorker>[]
  let servingId: number
  const stops = []
  const balancer = createServer({ noDelay: true }, (socket) => {
    const node = createConnection({ ...parseAddress(cluster.redisAddresses[servingId - 1]), noDelay: true })
    pipeline(socket, node, socket, () => undefined)
  })
  const withEach = (test) => Promise.all(workers.map((worker, k) => test(worker, `orders/${k}`)))

  async function lockkeeper(line: string): Promise<string> {
    const { code, stdout, stderr } = await runCli([
      '--connect',
      cluster.addresses,
      '--tls',
      cluster.tls,
      ...line.split(' '),
    ])
    assert.equal(code, 0, stderr)
    return stdout.trim()
  }

  before(async () => {
    cluster = await LocalCluster.start({ isSecure: true, hasRedis: true })
    await lockkeeper('role set orders --allow acquire:orders/ --allow watch:orders/ --allow acquire:old/')
    await lockkeeper('user set billing --role orders')
    const token = await lockkeeper('token create billing')
    await lockkeeper('auth enable')
    const store = join(cluster.directory, 'trusted.p12')
    const files = ['-file', join(cluster.tls, 'ca.crt'), '-keystore', store]
    execFileSync('keytool', ['-importcert', '-noprompt', '-storepass', 'public', ...files], { stdio: 'pipe' })
    const trust = [`-Djavax.net.ssl.trustStore=${store}`, '-Djavax.net.ssl.trustStorePassword=public']
    servingId = (await cluster.settled()).id
    await once(balancer.listen(0, '127.0.0.1'), 'listening')
    const url = `rediss://billing:${token}@127.0.0.1:${balancer.address().port}`
    workers = VERSIONS.map((version) =>
      startWorker({ after: (stop) => stops.push(stop) }, version, url, trust),
    )
    keeper = await connect(cluster.addresses, { tls: cluster.tls })
  })
  after(async () => {
    for (const stop of stops) stop()
    balancer.close()
    await keeper?.close({ waitFor: 'work' })
    await cluster?.stop()
  })

  it('locks, enters again and unlocks', () =>
    withEach(async (worker, name) => {
      for (const [action, result] of SCENARIO) assert.match(await worker(action, name), result)
      assert.match(await worker('try', 'payouts'), /NOPERM/)
    }))

  it('gets the same results from a real Redis', { skip: NO_REDIS }, async (t) => {
    await using redis = await DatabaseServer.redis()
    for (const version of VERSIONS) {
      const worker = startWorker(t, version, redis.url)
      for (const [action, result] of SCENARIO) assert.match(await worker(action, 'a'), result)
    }
  })

  it('is refused other objects before they take a lock', () =>
    withEach(async (worker, name) => {
      for (const action of ['fair', 'fenced', 'read', 'write', 'semaphore', 'latch'])
        assert.match(await worker(action, name), /Redisson's [\w -]+ is not supported/)
      assert.equal(await worker('state', name), 'false false 0')
    }))

  it('waits for a native holder, and then excludes it', () =>
    withEach(async (worker, name) => {
      const native = await keeper.lock(name)
      assert.equal(await worker('wait', name), 'false')
      const locked = worker('lock', name)
      await native.release()
      assert.equal(await locked, 'locked')
      assert.ok(Number(await worker('fence', name)) > native.token)
      assert.equal(await keeper.tryLock(name), null)
      assert.equal(await worker('unlock', name), 'unlocked')
    }))

  it('keeps its token and is woken after its node, the leader, is killed, though it has lost another permission', async () => {
    const tokens = await withEach(async (worker, name) => {
      for (const each of [name, `old/${name}`]) assert.equal(await worker('lock', each), 'locked')
      return await worker('fence', name)
    })
    // The lease outlasts the test, so only a message can wake the waiter.
    assert.equal(await workers[0]('lease', 'orders/leased'), 'true')
    assert.equal(await workers[1]('wait', 'orders/leased'), 'false')
    const locked = workers[1]('lock', 'orders/leased')
    await lockkeeper('role set orders --allow acquire:orders/ --allow watch:orders/')
    const killed = cluster.nodes[servingId - 1]
    servingId = (servingId % 3) + 1
    await killed.kill()
    await withEach((_, name) =>
      eventually(
        'the lock without a permission expires',
        60_000,
        async () => (await keeper.get(`old/${name}`)).holders.length === 0 || undefined,
      ),
    )
    await sleep(500)
    assert.equal(await workers[0]('unlock', 'orders/leased'), 'unlocked')
    assert.equal(await locked, 'locked')
    const later = await withEach(async (worker, name) => {
      assert.equal(await worker('try', name), 'true')
      assert.equal(await worker('unlock', name), 'unlocked')
      return await worker('fence', name)
    })
    assert.deepEqual(later, tokens)
  })

  it('enters again and unlocks beyond its rate, and unlocks without its permission', async () => {
    await withEach(async (worker, name) => assert.equal(await worker('lease', `${name}/last`), 'true'))
    await lockkeeper('role set orders --allow acquire:orders/ --limit requests=1')
    await withEach(async (worker, name) => {
      for (let round = 0; round < 10; round++) {
        assert.equal(await worker('lease', `${name}/last`), 'true')
        assert.equal(await worker('unlock', `${name}/last`), 'unlocked')
      }
    })
    await lockkeeper('role set orders --allow acquire:other/')
    await withEach(async (worker, name) => {
      assert.equal(await worker('unlock', `${name}/last`), 'unlocked')
      assert.deepEqual((await keeper.get(`${name}/last`)).holders, [])
    })
  })
})
