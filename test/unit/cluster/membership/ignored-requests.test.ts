import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { NodeId } from '../../../../raft/index.js'
import type { MembershipService } from '../../../../src/cluster/membership/membership.js'
import type { HandDrivenNode } from '../../replica/hand-driven.js'
import { HandDrivenCluster } from '../../replica/hand-driven-cluster.js'

/** A cluster of three with its leader, the operations on it, and the two other nodes. */
async function leading(): Promise<{
  cluster: HandDrivenCluster
  leader: HandDrivenNode
  membership: MembershipService
  others: [NodeId, NodeId]
}> {
  const cluster = await HandDrivenCluster.start(3)
  const leader = await cluster.leader()
  await cluster.agree()
  const others = cluster.nodes.map(({ id }) => id).filter((id) => id !== leader.id) as [NodeId, NodeId]
  return { cluster, leader, membership: leader.membership, others }
}

/** The code of the refusal, or the result; undefined until the operation has ended. */
function outcome(operation: Promise<unknown>): { value?: unknown } {
  const seen: { value?: unknown } = {}
  operation.then(
    (value) => {
      seen.value = value ?? 'done'
    },
    (error: { code: string }) => {
      seen.value = error.code
    },
  )
  return seen
}

describe('an operation that Raft ignores', () => {
  it('is refused at once if it is a change in the step that begins a transfer of leadership', async () => {
    const { cluster, leader, membership, others } = await leading()
    cluster.copies = (item) => (item.kind === 'raft' && item.message.kind === 'timeout_now' ? 0 : 1)
    leader.replica.transferTo(others[0], () => undefined)
    const removal = outcome(membership.remove(others[1]))
    await new Promise(setImmediate) // The removal is among Raft's inputs, and Raft has not taken them yet.
    assert.equal(leader.replica.status.transferring, false)
    await cluster.clock.pass(1)
    assert.equal(removal.value, 'BUSY')
    await cluster.until('the transfer is given up', () => !leader.replica.status.transferring)
    const again = outcome(membership.remove(others[1]))
    await cluster.until('it is done', () => again.value === 'done', 1_000)
  })

  it('is refused at once if it is a transfer to a node whose connection breaks in the same step', async () => {
    const { cluster, leader, membership, others } = await leading()
    const transfer = outcome(membership.transfer(others[0]))
    leader.replica.onDisconnected(others[0])
    await cluster.clock.pass(1)
    assert.equal(transfer.value, 'NOT_READY')
    const tooSoon = outcome(membership.transfer(others[0]))
    await cluster.clock.pass(1)
    assert.equal(tooSoon.value, 'BUSY')
    await cluster.clock.pass(20)
    const again = outcome(membership.transfer(others[0]))
    await cluster.until('it is done', () => again.value === others[0], 1_000)
  })

  it('is refused if it is a transfer after which the same node leads again in a later term', async () => {
    const { cluster, leader, membership, others } = await leading()
    const [transferee, third] = others
    // The transferee starts an election, and gets no response. The third node starts none.
    cluster.copies = (item, from, to) => {
      if (item.kind !== 'raft') return 1
      const { kind } = item.message
      const isLost =
        (to === transferee && kind !== 'timeout_now') ||
        (from === transferee && to === third) ||
        (from === third && kind === 'request_vote')
      return isLost ? 0 : 1
    }
    const { term } = leader.replica.status
    const transfer = outcome(membership.transfer(transferee))
    await cluster.until('it has given way', () => leader.replica.status.term > term, 1_000)
    await cluster.until('it leads again', () => leader.replica.status.serving, 10_000)
    assert.equal(transfer.value, 'NOT_READY')
    cluster.copies = () => 1
    await cluster.agree()
    assert.equal((await settled(cluster, membership.list())).changing, false)
  })

  it('is refused if the node has stopped', async () => {
    const { leader, membership, others } = await leading()
    await leader.replica.stop()
    await assert.rejects(membership.remove(others[1]), { code: /NO_LEADER|NOT_LEADER/ })
    await assert.rejects(membership.transfer(others[1]), { code: /NO_LEADER|NOT_LEADER/ })
  })
})

/** Lets time pass until the operation is settled. */
async function settled<T>(cluster: HandDrivenCluster, operation: Promise<T>): Promise<T> {
  const seen = outcome(operation)
  await cluster.until('it is settled', () => seen.value !== undefined, 5_000)
  return await operation
}
