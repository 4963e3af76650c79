// runner: full-only
import assert from 'node:assert/strict'
import { networkInterfaces } from 'node:os'
import { after, before, describe, it, test } from 'node:test'
import { BreakableCluster } from '../../../scripts/cluster/breakable-cluster.js'
import { TcpProxy } from '../../../scripts/cluster/tcp-proxy.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { portOf } from '../../../src/platform/dns/names.js'
import { runCli } from '../../support/harness/cli.js'
import { configure } from '../../support/harness/configure.js'
import { eventually, within } from '../../support/harness/eventually.js'

const SOON_MS = 40_000
const OPTIONS = { ttlMs: 120_000, connectTimeoutMs: SOON_MS }

describe('where the addresses of the members cannot be reached', { timeout: 240_000 }, () => {
  let network: BreakableCluster
  let cluster: LocalCluster
  before(async () => {
    network = await hiddenCluster()
    cluster = network.cluster
  })
  after(() => network[Symbol.asyncDispose]())

  async function toFollower(): Promise<TcpProxy> {
    const { id } = await cluster.settled()
    return await TcpProxy.listen(cluster.clientAddress(cluster.others(id)[0]!.id))
  }

  it('an operator lists and changes them through a tunnel to a follower', async () => {
    await using tunnel = await toFollower()
    const { address } = tunnel
    assert.ok(JSON.parse(await operate(address, 'status', '--json', '--wait', '20s')).leader > 0)
    await operate(address, 'members', 'add', '4', '127.0.0.1:4', '127.0.0.1:5', '--learner')
    assert.match(await operate(address, 'members'), /4 +learner +127.0.0.1:4 /)
    const refused = await runCli(['members', 'promote', '4', '--connect', address])
    assert.match(refused.stderr, /node 4 does not respond/)
    await operate(address, 'members', 'remove', '4')
  })

  it('"status" shows every node through a load balancer', async () => {
    await using balancer = await TcpProxy.listen()
    balancer.targets = cluster.clientAddresses
    const { nodes } = JSON.parse(await operate(balancer.address, 'status', '--json', '--wait', '20s'))
    assert.deepEqual(
      nodes.map(({ reachable }: { reachable: boolean }) => reachable),
      [true, true, true],
    )
  })

  it('a holder and a waiter outlast a proxy that resets idle connections', async () => {
    await using proxy = await toFollower()
    proxy.idleMsMax = 1_000
    await using holder = await connect(proxy.address, OPTIONS)
    await using waiter = await connect(proxy.address, OPTIONS)
    const lock = await holder.lock('idle')
    const next = waiter.lock('idle')
    const { accepted } = proxy
    await eventually(
      'they connect again and again',
      SOON_MS,
      () => proxy.accepted >= accepted + 3 || undefined,
    )
    await lock.release()
    assert.ok((await next).token > lock.token)
  })
})

test('a client behind a load balancer leaves a node that is cut off', { timeout: 180_000 }, async () => {
  await using network = await hiddenCluster()
  const { cluster } = network
  await using balancer = await TcpProxy.listen(cluster.clientAddress(1))
  await using keeper = await connect(balancer.address, OPTIONS)
  // It keeps the connection to node 1 open, which all sessions of the process share.
  await using other = await connect(balancer.address, OPTIONS)
  balancer.targets = cluster.clientAddresses
  network.isolate(1)
  await within('another node grants the locks', SOON_MS, Promise.all([keeper.lock('a'), other.lock('b')]))
})

const hasIpv6 = Object.values(networkInterfaces())
  .flat()
  .some((each) => each?.address === '::1')

test('nodes that listen at [::] serve peers and clients over IPv4 and IPv6', {
  timeout: 120_000,
  skip: !hasIpv6 && 'this machine has no IPv6',
}, async () => {
  await using cluster = await LocalCluster.create({ isSecure: true })
  const [peer, client] = [cluster.peerAddresses[0]!, cluster.clientAddress(1)].map(portOf)
  const listen = { peer: `[::]:${peer}`, client: `[::]:${client}` }
  await configure(cluster, 1, { peer: `[::1]:${peer}`, client: `[::1]:${client}`, listen })
  await Promise.all([1, 2].map((id) => cluster.node(id).start()))
  for (const host of ['127.0.0.1', '[::1]', 'localhost']) {
    await using keeper = await connect(`${host}:${client}`, { ...OPTIONS, tls: cluster.tls })
    await keeper.withLock('a', () => {})
  }
})

/** Its members advertise ports for clients at which nothing listens. */
async function hiddenCluster(): Promise<BreakableCluster> {
  const network = await BreakableCluster.start()
  const { cluster } = network
  for (const { id } of cluster.nodes)
    await configure(cluster, id, { client: `127.0.0.1:${id}`, listen: { client: cluster.clientAddress(id) } })
  await Promise.all(cluster.nodes.map((node) => node.stop().then(() => node.start())))
  await cluster.settled()
  return network
}

async function operate(address: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runCli([...args, '--connect', address])
  assert.equal(code, 0, stdout + stderr)
  return stdout
}
