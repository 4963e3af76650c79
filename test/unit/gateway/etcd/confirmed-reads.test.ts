import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { leader as electedLeader } from '../../../../src/gateway/etcd/election-service.js'
import type { KeyCore } from '../../../../src/gateway/etcd/key-core.js'
import { lock, unlock } from '../../../../src/gateway/etcd/lock-service.js'
import { range, txn } from '../../../../src/gateway/etcd/txn.js'
import * as wire from '../../../../src/gateway/etcd/wire/etcd.js'
import { message, operation } from '../../../compatibility/etcd/wire-client.js'
import type { HandDrivenNode } from '../../replica/hand-driven.js'
import { HandDrivenCluster } from '../../replica/hand-driven-cluster.js'
import { endOf, ServedNode } from '../../service/served-node.js'

const KEY = { key: 'door' }
const CONTENDERS = { key: 'door/', rangeEnd: 'door0', sortTarget: wire.EtcdSortTarget.CREATE }

const READS: Record<string, (core: KeyCore) => Promise<unknown>> = {
  'a Range of a key': (core) => range(core, message(wire.EtcdRangeRequest, KEY)),
  'a Range of a prefix': (core) => range(core, message(wire.EtcdRangeRequest, CONTENDERS)),
  'a Txn whose chosen branch only reads': (core) =>
    txn(core, {
      compares: [],
      success: [operation('range', KEY)],
      failure: [operation('delete', KEY)],
    }),
  'the Leader of an election': (core) => electedLeader(core, { name: Buffer.from('door') }),
}

function coreOf(node: HandDrivenNode): KeyCore {
  const served = new ServedNode(node)
  return { label: '', call: (method, request) => served.call(method, request) } as KeyCore
}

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
