import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { leader as electedLeader } from '../../../../src/gateway/etcd/election-service.js'
import type { KeyCore } from '../../../../src/gateway/etcd/key-core.js'
import { grantLease } from '../../../../src/gateway/etcd/leases.js'
import { lock, unlock } from '../../../../src/gateway/etcd/lock-service.js'
import { deleteRange, range, txn } from '../../../../src/gateway/etcd/txn.js'
import * as wire from '../../../../src/gateway/etcd/wire/etcd.js'
import { message, operation } from '../../../compatibility/etcd/wire-client.js'
import type { HandDrivenNode } from '../../replica/hand-driven.js'
import { HandDrivenCluster } from '../../replica/hand-driven-cluster.js'
import { endOf, ServedNode } from '../../service/served-node.js'

const KEY = { key: 'door' }
const CONTENDERS = { key: 'door/', rangeEnd: 'door0', sortTarget: wire.EtcdSortTarget.CREATE }

const READS: Record<string, (core: KeyCore) => Promise<unknown>> = {
  'a Range of a key': (core) => range(core, message(wire.EtcdRangeRequest, KEY)),
  'a Range of a key that ends like a lease': (core) =>
    range(core, message(wire.EtcdRangeRequest, { key: 'door/2a' })),
  'a Range of a prefix': (core) => range(core, message(wire.EtcdRangeRequest, CONTENDERS)),
  'a Txn whose chosen branch only reads': (core) =>
    txn(core, {
      compares: [],
      success: [operation('range', KEY)],
      failure: [operation('delete', KEY)],
    }),
  'the deletion of a key that it does not have': (core) =>
    deleteRange(core, message(wire.EtcdDeleteRequest, { key: 'door/2a' })),
  'the Leader of an election': (core) => electedLeader(core, { name: Buffer.from('door') }),
}

function coreOf(node: HandDrivenNode): KeyCore {
  const served = new ServedNode(node)
  return { label: '', call: (method, request) => served.call(method, request) } as KeyCore
}

it('a mutex of etcd takes one call to the core to acquire, one to read its key, and one to release', async () => {
  const cluster = await HandDrivenCluster.start(3)
  const leader = await cluster.leader()
  const served = coreOf(leader)
  await cluster.until('keys are served', () => leader.machine.level >= 3)
  await grantLease(served, message(wire.EtcdGrantRequest, { id: '42', ttl: '60' }))
  const calls: string[] = []
  const core = {
    ...served,
    call: (method, request) => calls.push(method) && served.call(method, request),
  } as KeyCore
  const key = 'door/2a'
  const compares = [message(wire.EtcdCompare, { key, target: wire.EtcdCompared.CREATE })]
  const success = [operation('put', { key, lease: '42' }), operation('range', { ...CONTENDERS, limit: '1' })]
  assert.ok((await txn(core, { compares, success, failure: [operation('range', { key })] })).succeeded)
  assert.equal((await range(core, message(wire.EtcdRangeRequest, { key }))).count, 1)
  assert.equal((await deleteRange(core, message(wire.EtcdDeleteRequest, { key }))).deleted, 1)
  assert.deepEqual(calls, ['swap', 'readKeys', 'swap'])
})

describe('the etcd adapter of a node that is cut off, and has missed a release (P9)', () => {
  for (const [what, read] of Object.entries(READS))
    it(`refuses ${what}`, async () => {
      const cluster = await HandDrivenCluster.start(3)
      const leader = await cluster.leader()
      const follower = cluster.nodes.find((node) => node !== leader)!
      const [current, stale] = [coreOf(leader), coreOf(follower)]
      await cluster.until('keys are served', () => leader.machine.level >= 3)
      const request = message(wire.EtcdContendRequest, { name: 'door' })
      const { key } = await lock(current, request, new AbortController().signal)
      assert.equal(await endOf(read(stale)), 'OK')
      await cluster.agree()
      cluster.isolate(follower.id)
      await unlock(current, { key })
      assert.equal(await endOf(read(stale)), 'NO_LEADER')
    })
})

it('a node that is cut off begins a watch only from a revision that it has, and while it knows a leader', async () => {
  const cluster = await HandDrivenCluster.start(3)
  const leader = await cluster.leader()
  const follower = cluster.nodes.find((node) => node !== leader)!
  const served = new ServedNode(follower)
  await cluster.until('keys are served', () => leader.machine.level >= 3)
  await lock(coreOf(leader), message(wire.EtcdContendRequest, { name: 'door' }), new AbortController().signal)
  await cluster.agree()
  cluster.isolate(follower.id)
  const firstResponse = (fromRevision: number) =>
    endOf(
      new Promise((resolve, reject) => {
        const query = { keys: [{ name: 'door', key: '' }], queues: [], fromRevision }
        served.service
          .stream('watchKeys', query, served.clientOf('ann'), async (bytes) => resolve(bytes))
          .catch(reject)
      }),
    )
  const { revision } = follower.machine
  const ends = Promise.all([revision, revision + 1, 0].map(firstResponse))
  await cluster.until('the follower has lost its leader', () => follower.replica.status.leader === 0)
  const late = firstResponse(revision)
  await follower.clock.pass(30_000)
  assert.deepEqual([...(await ends), await late], ['OK', 'NO_LEADER', 'NO_LEADER', 'NO_LEADER'])
})
