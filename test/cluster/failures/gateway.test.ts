import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { connect as dial } from 'node:http2'
import { after, before, describe, it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { eventually } from '../../support/harness/eventually.js'
import { assertLogged } from '../../support/harness/logged.js'
import { ask, valuesIn } from '../../unit/gateway/admin/operator.js'

const WITHIN_MS = 30_000
const LEAK_ON_SIGNAL = "process.on('SIGUSR2',()=>globalThis.leak=Buffer.alloc(2e8,1))"
/** Half of this heap is less than the lowest ceiling of a gateway. */
const SMALL_HEAP = {
  NODE_OPTIONS: `--max-old-space-size=256 --import=data:text/javascript,${LEAK_ON_SIGNAL}`,
}

describe('the two processes of a node', { timeout: 180_000 }, () => {
  let cluster: LocalCluster
  before(async () => {
    cluster = await LocalCluster.create({ nodes: 1 })
    await cluster.node(1).start(SMALL_HEAP)
  })
  after(() => cluster.stop())

  const gateway = () => Number(execFileSync('pgrep', ['-P', `${cluster.node(1).pid}`, '-f', 'gateway']))
  const get = (path: string) => ask(cluster.adminAddresses[0], path).catch(() => undefined)
  const untilStatus = (path: string, status: number) =>
    eventually(`${path} gives ${status}`, WITHIN_MS, async () => {
      const response = await get(path)
      return response?.status === status ? response.body : undefined
    })
  const restarts = async () =>
    valuesIn(await untilStatus('/metrics', 200), 'lockkeeper_gateway_restarts_total')['']
  const untilEnded = (pid: number) =>
    eventually('the gateway has ended', WITHIN_MS, () => (isRunning(pid) ? undefined : true))

  for (const [what, signal, logged] of [
    ['is killed', 'SIGKILL', /"reason":"SIGKILL".*is started again/],
    ['hangs', 'SIGSTOP', /it does not respond/],
  ])
    it(`restarts a gateway that ${what}, and no session or place in a queue is lost`, async () => {
      await using holder = await connect(cluster.addresses, { ttlMs: 20_000 })
      await using waiter = await connect(cluster.addresses, { ttlMs: 20_000 })
      const lock = await holder.lock('a')
      const waiting = waiter.lock('a')
      await eventually('it waits', WITHIN_MS, async () => (await holder.get('a')).waiterCount || undefined)
      const [before, pid] = [await restarts(), gateway()]
      process.kill(pid, signal)
      await untilEnded(pid)
      assert.equal(await restarts(), before + 1)
      assert.equal(lock.signal.aborted, false)
      await lock.release()
      await using next = await waiting
      assert.ok(next.token > lock.token)
      await assertLogged(cluster.node(1), logged)
    })

  it('closes a connection with many incomplete gRPC messages, and keeps the gateway', async (t) => {
    const pid = gateway()
    const nearlyWhole = Buffer.alloc(4_000_000, 1).fill(0, 0, 1)
    nearlyWhole.writeUInt32BE(nearlyWhole.length, 1)
    const client = dial(`http://${cluster.addresses}`, { maxSessionMemory: 1_000 }).on(
      'error',
      () => undefined,
    )
    t.after(() => client.destroy())
    const headers = {
      ':method': 'POST',
      ':path': '/lockkeeper.v1.Lockkeeper/GetName',
      'content-type': 'application/grpc',
    }
    for (let k = 0; k < 64; k++)
      client
        .request(headers)
        .on('error', () => undefined)
        .write(nearlyWhole)
    await eventually(
      'the connection is closed',
      WITHIN_MS,
      () => /bytes are buffered/.test(cluster.node(1).output()) || undefined,
    )
    await untilStatus('/readyz', 200)
    assert.equal(gateway(), pid)
  })

  it('restarts a gateway that exceeds its memory', async () => {
    const pid = gateway()
    process.kill(pid, 'SIGUSR2')
    await untilEnded(pid)
    await assertLogged(cluster.node(1), /it takes more than 201326592 bytes of memory/)
    await untilStatus('/readyz', 200)
  })

  it('is neither live nor ready while the core hangs, and keeps its gateway afterwards', async () => {
    const pid = gateway()
    cluster.node(1).freeze()
    assert.match(await untilStatus('/livez', 503), /the core of this node does not respond/)
    assert.match(await untilStatus('/readyz', 503), /the core of this node does not respond/)
    cluster.node(1).thaw()
    await untilStatus('/readyz', 200)
    assert.deepEqual([(await get('/livez')).status, gateway()], [200, pid])
  })

  it('ends the gateway when the core is killed', async () => {
    const pid = gateway()
    await cluster.node(1).kill('SIGKILL')
    await untilEnded(pid)
    await cluster.node(1).restart()
  })

  it('stops in order, without a restart, when both get the signal, as from a terminal', async () => {
    const node = cluster.node(1)
    const [pid, from] = [gateway(), Buffer.byteLength(node.output())]
    process.kill(-node.pid, 'SIGINT')
    assert.deepEqual(await node.ended, { code: 0, signal: null })
    assert.equal(isRunning(pid), false)
    assert.doesNotMatch(node.output(from), /gateway/)
  })

  it('ends with an error if the gateway cannot start', async () => {
    const hook = "if(process.argv[1].includes('gateway'))process.exit(3)"
    const env = { NODE_OPTIONS: `--import=data:text/javascript,${hook}` }
    await assert.rejects(cluster.node(1).start(env), /the gateway could not start \(exit code 3\)/)
    assert.equal((await cluster.node(1).ended).code, 70)
  })
})

/** A process without a parent may stay a zombie in a container. */
function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))
  } catch {
    return false
  }
}
