import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { BreakableCluster } from '../../../scripts/cluster/breakable-cluster.js'
import { TcpProxy } from '../../../scripts/cluster/tcp-proxy.js'
import { createConnector } from '../../../src/client/connection/connector.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import * as wire from '../../../src/gateway/etcd/wire/etcd.js'
import { eventually } from '../../support/harness/eventually.js'
import { failureOf, WireClient } from './wire-client.js'

const WAIT_MS = 30_000

describe('calls of Lock and Campaign that wait', { timeout: 120_000 }, () => {
  const connector = createConnector()
  let network: BreakableCluster
  let keeper: Keeper
  let follower: number
  let address: string
  before(async () => {
    network = await BreakableCluster.start()
    const { cluster } = network
    const leader = (await cluster.leader()).id
    follower = cluster.others(leader)[0]!.id
    address = cluster.clientAddress(follower)
    keeper = await connect(cluster.clientAddress(leader), { ttlMs: 60_000 })
  })
  after(async () => {
    connector.close()
    await keeper?.close({ waitFor: 'work' })
    await network?.[Symbol.asyncDispose]()
  })

  const untilWaiters = (name: string, count: number) =>
    eventually(
      `${count} waiters`,
      WAIT_MS,
      async () => (await keeper.get(name)).waiters.length === count || undefined,
    )

  /** One call of each kind waits for a name of its own. */
  async function wait(client: WireClient, prefix: string) {
    const names = [`${prefix}/lock`, `${prefix}/campaign`]
    const locks = await Promise.all(names.map((name) => keeper.lock(name)))
    const lease = await client.grant()
    const types = [wire.EtcdContendRequest, wire.EtcdCampaignResponse] as const
    const outcomes = Promise.all([
      failureOf(client.lock(names[0]!, lease)),
      failureOf(client.call('v3electionpb.Election/Campaign', types, { name: names[1], lease })),
    ])
    for (const name of names) await untilWaiters(name, 1)
    // After a confirmed read, the node of the client has applied both puts too.
    await client.range({ key: prefix })
    return { locks, outcomes, untilLeft: () => Promise.all(names.map((name) => untilWaiters(name, 0))) }
  }

  it('leave the queue when their connection breaks', async () => {
    await using proxy = await TcpProxy.listen(address)
    using client = new WireClient(proxy.address)
    const { outcomes, untilLeft } = await wait(client, 'broken')
    proxy.refuse()
    for (const outcome of await outcomes) assert.match(outcome, /^UNAVAILABLE/)
    await untilLeft()
  })

  it('go on after a change of the policy, as watches do', async () => {
    using client = new WireClient(address)
    const { outcomes, locks } = await wait(client, 'policy')
    using watches = client.watches()
    watches.create({ key: 'policy/lock/!' })
    assert.equal(await watches.next(), '0 created')
    const policy = { enabled: false, roles: [], users: [{ name: 'ann', roles: ['admin'] }], tokens: [] }
    await connector.call(address, 'setAccessPolicy', { policy, ifRevision: 0 }, WAIT_MS)
    for (const lock of locks) await lock.release()
    assert.deepEqual([...(await outcomes), await watches.next()], ['OK', 'OK', '0 DELETE policy/lock/!'])
  })

  it('end on a node that is cut off, as streams that ask for a leader do, and leave the queue when it is back', async () => {
    using client = new WireClient(address)
    using demanding = new WireClient(address).requireLeader()
    const { outcomes, untilLeft } = await wait(client, 'cut')
    using lasting = client.watches()
    using ending = demanding.watches()
    const observer = demanding.observe('cut/campaign')
    await observer.next()
    for (const watches of [lasting, ending]) {
      watches.create({ key: 'later' })
      assert.equal(await watches.next(), '0 created')
    }
    network.isolate(follower)
    const { leader, errors } = await client.call(
      'etcdserverpb.Maintenance/Status',
      [wire.EtcdEmpty, wire.EtcdStatusResponse],
      {},
    )
    assert.deepEqual([leader, errors], [0, ['etcdserver: no leader']])
    for (const outcome of await outcomes) assert.match(outcome, /^UNAVAILABLE/)
    assert.equal(await ending.next(), 'UNAVAILABLE')
    assert.equal(await failureOf(observer.next()), 'UNAVAILABLE etcdserver: no leader')
    network.heal()
    await untilLeft()
    await keeper.lock('later')
    assert.equal(await lasting.next(), '0 PUT later')
  })
})
