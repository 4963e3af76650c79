// runner: full-only

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { describe, it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { CEILING_BYTES } from '../../../src/protocol/node-limits.js'
import { connectAll, LANGUAGES } from '../../clients/driver.js'
import { NO_TOOLS } from '../../clients/tools.js'
import { eventually } from '../../support/harness/eventually.js'
import { Fleet, MEMORY_IS_FULL, smallNode } from '../../support/harness/fleet.js'

const REFUSED = 'lockkeeper_gateway_connections_refused_total'
const RESTARTS = 'lockkeeper_gateway_restarts_total'
/** The gateway always finds itself just below its ceiling, as if the calls of a greedy client had taken it there. */
const NEAR_CEILING = smallNode(`process.memoryUsage.rss=()=>${CEILING_BYTES.min - 1}`)

/** The lighter connections take the room that is too small for one of gRPC. */
async function fill(fleet: Fleet): Promise<void> {
  await fleet.grow('grpc')
  assert.match((await fleet.grow('native'))!, MEMORY_IS_FULL)
}

describe('a gateway and a large fleet', { timeout: 1_200_000 }, () => {
  for (const [protocol, count] of [
    ['native', 1_000],
    ['grpc', 700],
    ['redis', 1_000],
  ] as const)
    it(`accepts ${count} TLS connections of ${protocol} with the lowest ceiling, and survives as many as come`, async () => {
      await using cluster = await LocalCluster.create({ nodes: 1, isSecure: true, hasRedis: true })
      await cluster.node(1).start(smallNode())
      using fleet = new Fleet(cluster)
      assert.equal(await fleet.grow(protocol, count), undefined)
      await Promise.all(Array.from({ length: 50 }, () => fleet.grow(protocol, 20)))
      assert.equal(await fleet.metric(RESTARTS), 0)
      assert.ok(fleet.size >= count)
    })

  it('accepts 1,400 TLS connections of gRPC with the ceiling of a node with 1 GiB', async () => {
    await using cluster = await LocalCluster.create({ nodes: 1, isSecure: true })
    await cluster.node(1).start({ NODE_OPTIONS: '--max-old-space-size=512' })
    using fleet = new Fleet(cluster)
    assert.equal(await fleet.grow('grpc', 1_400), undefined)
    assert.equal(await fleet.metric(RESTARTS), 0)
  })

  it('accepts as many connections again after a fleet has left, although their memory stays resident', async () => {
    await using cluster = await LocalCluster.create({ nodes: 1 })
    const nearCeilingLater = `let[rss]=[1];process.memoryUsage.rss=()=>rss;process.on('SIGUSR2',()=>rss=${CEILING_BYTES.min - 1})`
    await cluster.node(1).start(smallNode(nearCeilingLater))
    using fleet = new Fleet(cluster)
    assert.equal(await fleet.grow('grpc', 900), undefined)
    process.kill(Number(execFileSync('pgrep', ['-P', `${cluster.node(1).pid}`, '-f', 'gateway'])), 'SIGUSR2')
    await fill(fleet)
    fleet[Symbol.dispose]()
    await eventually(
      'they are closed',
      60_000,
      async () => (await fleet.metric('lockkeeper_port_connections')) === 0 || undefined,
    )
    assert.equal(await fleet.grow('grpc', 900), undefined)
  })

  it('refuses nobody for memory that the connections have not taken, and tells Redis clients when they have', async () => {
    await using cluster = await LocalCluster.create({ nodes: 1, hasRedis: true })
    await cluster.node(1).start(NEAR_CEILING)
    using fleet = new Fleet(cluster)
    for (const protocol of ['native', 'grpc', 'redis'] as const)
      assert.equal(await fleet.grow(protocol, 400), undefined)
    assert.equal(await fleet.metric(REFUSED), 0)
    await fill(fleet)
    assert.match(
      (await fleet.grow('redis'))!,
      /^-TRYAGAIN max number of clients reached: connections fill the memory.*\r\n$/,
    )
    await assert.rejects(connect(cluster.addresses), MEMORY_IS_FULL)
    await assert.rejects(connect(cluster.addresses, { protocol: 'grpc' }), /when it is full/)
  })

  it('makes room for others when the connections of one address fill it', async () => {
    await using cluster = await LocalCluster.create({ nodes: 1, isSecure: true })
    await cluster.node(1).start(NEAR_CEILING)
    using greedy = new Fleet(cluster)
    using others = new Fleet(cluster)
    assert.notEqual(await greedy.grow('grpc', undefined, '127.0.0.99'), undefined)
    const { size } = greedy
    assert.equal(await others.grow('grpc', 100), undefined)
    assert.notEqual(await greedy.grow('grpc', 8, '127.0.0.99'), undefined)
    assert.equal(others.size, 100)
    assert.ok(greedy.size < size && greedy.size >= size * 0.75, `${greedy.size} of ${size}`)
  })

  it('takes connections from a greedy address that came after many others', async () => {
    await using cluster = await LocalCluster.create({ nodes: 1, isSecure: true })
    await cluster.node(1).start(NEAR_CEILING)
    using greedy = new Fleet(cluster)
    using others = new Fleet(cluster)
    assert.equal(await others.grow('grpc', 160), undefined)
    assert.notEqual(await greedy.grow('grpc', undefined, '127.0.0.99'), undefined)
    assert.equal(await others.grow('grpc', 40), undefined)
  })

  it('leaves the clients that it refuses their sessions, also after a failover', {
    skip: NO_TOOLS,
  }, async () => {
    await using cluster = await LocalCluster.create()
    await Promise.all(cluster.nodes.map((node) => node.start(NEAR_CEILING)))
    const leader = await cluster.settled()
    const [full, free] = cluster.others(leader.id)
    using atLeader = new Fleet(cluster, leader.id)
    using atFollower = new Fleet(cluster, full!.id)
    await Promise.all([fill(atLeader), fill(atFollower)])
    const refusedBefore = await atLeader.metric(REFUSED)
    const addresses = [leader, full!, free!].map(({ id }) => cluster.clientAddress(id)).join()
    const options = { ttlMs: 10_000, connectTimeoutMs: 30_000 }
    await using clients = await connectAll(addresses, options)
    await using overGrpc = await connect(addresses, { ...options, protocol: 'grpc' })
    const tokens = await Promise.all(clients.map((client, k) => client.call('lock', { name: `held/${k}` })))
    const lock = await overGrpc.lock('held/grpc')
    assert.ok((await atLeader.metric(REFUSED)) > refusedBefore + clients.length)
    // A session that is not renewed ends within this wait.
    const outlastTtl = () =>
      assert.rejects(overGrpc.lock('held/0', { waitMs: 12_000 }), { name: 'LockTimeoutError' })

    await leader.kill()
    await outlastTtl()
    await leader.restart()
    await (await overGrpc.lock('after the failover')).release()
    await free!.kill()
    await outlastTtl()

    for (const [k, client] of clients.entries())
      assert.equal(await client.call('release', { token: tokens[k]! }), 'released', LANGUAGES[k])
    assert.equal(lock.signal.aborted, false)
    assert.equal(await atFollower.metric(RESTARTS), 0)
  })
})
