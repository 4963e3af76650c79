import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { ANONYMOUS } from '../../../../src/service/access/client-identity.js'
import { open } from '../../machine/commands.js'
import { HandDrivenNode } from '../../replica/hand-driven.js'

const FOURTH = { peer: '127.0.0.1:7204', client: '127.0.0.1:7104' }
const FIFTH = { peer: '127.0.0.1:7205', client: '127.0.0.1:7105' }

/** The members whose addresses are registered. */
function registered({ machine }: HandDrivenNode): number[] {
  return machine.members.all.map(({ id }) => id).sort()
}

/** A peer acknowledges the log up to here. */
function acknowledges(node: HandDrivenNode, from: number, index: number): void {
  const { term } = node.replica.status
  node.hears(from, {
    kind: 'append_entries_response',
    term,
    accepted: true,
    index,
    hintIndex: 0,
    hintTerm: 0,
    round: node.raft.heartbeatRound(),
  })
}

/** Lets a moment pass, and returns the result of the operation. */
async function after<T>(node: HandDrivenNode, operation: Promise<T>): Promise<T> {
  operation.catch(() => undefined)
  await node.clock.pass(50)
  return await operation
}

describe('the leader', () => {
  it('registers the addresses of all members when one is added, and deletes those of a removed one', async () => {
    const node = await HandDrivenNode.leading()
    const own = { id: 1, ...node.directory.addressesOf(1), isVoter: true }
    await after(node, node.membership.add(4, FOURTH))
    assert.deepEqual(registered(node), [1, 4])
    assert.deepEqual(node.directory.members(), [own, { id: 4, ...FOURTH, isVoter: false }])
    await after(node, node.membership.remove(4))
    assert.deepEqual(registered(node), [1])
    assert.deepEqual(node.directory.members(), [own])
  })

  it('deletes the addresses of a node that its predecessor did not add any more', async () => {
    const node = await HandDrivenNode.leading()
    node.diskStalled = true
    node.proposals.proposeOnce([{ op: 'setMemberAddresses', node: 9, ...FOURTH }])
    await node.clock.turn()
    await node.sync()
    assert.deepEqual(registered(node), [9], 'it crashes before it forgets it')
    node.diskStalled = false
    await node.restart()
    await node.clock.pass(50)
    assert.deepEqual(registered(node), [])
  })

  it('replaces a learner by its next incarnation, at the same addresses', async () => {
    const node = await HandDrivenNode.leading()
    await after(node, node.membership.add(4, FOURTH))
    await after(node, node.membership.add(1_004, FOURTH))
    assert.deepEqual(node.replica.status.config, { voters: [1], outgoing: [], learners: [1_004] })
    assert.deepEqual(registered(node), [1, 1_004])
  })

  it('replaces no member that runs, and none by an earlier incarnation', async () => {
    const node = await HandDrivenNode.leading()
    await after(node, node.membership.add(1_004, FOURTH))
    await assert.rejects(node.membership.add(4, FIFTH), { code: 'INVALID', message: /node 4#1 is already/ })
    node.reached.add(1_004)
    await assert.rejects(node.membership.add(2_004, FOURTH), { code: 'NOT_READY' })
    await assert.rejects(node.membership.add(1_001, FIFTH), { code: 'NOT_READY' })
  })

  it('admits no call while it is being removed, because it might not learn of its effect', async () => {
    const node = await HandDrivenNode.leading()
    const call = { principal: ANONYMOUS, needsLeader: true, refuse: () => undefined }
    node.servedClients.enter(call)()
    node.replica.reconfigure({ voters: [4], learners: [] }, assert.fail)
    await node.clock.pass(10)
    assert.throws(() => node.servedClients.enter(call), { code: 'NO_LEADER', message: /is being removed/ })
  })

  it('refuses an operation while another is in progress', async () => {
    const node = await HandDrivenNode.leading()
    const first = node.membership.add(4, FOURTH)
    await assert.rejects(node.membership.add(5, FIFTH), { code: 'BUSY' })
    await after(node, first)
    await after(node, node.membership.add(5, FIFTH))
  })

  it('does nothing if a change is already in effect', async () => {
    const node = await HandDrivenNode.leading()
    const { membership } = node
    await after(node, membership.add(4, FOURTH))
    await after(node, membership.add(4, FOURTH))
    const elsewhere = { ...FOURTH, client: '127.0.0.1:7999' }
    await assert.rejects(membership.add(4, elsewhere), { code: 'INVALID' })
    await after(node, membership.promote(1))
    await after(node, membership.remove(4))
    await after(node, membership.remove(4))
    await after(node, membership.remove(9))
    await assert.rejects(membership.promote(9), { code: 'INVALID' })
    assert.equal(await membership.transfer(1), 1)
  })

  it('refuses to promote a node that does not respond, even if the log is short', async () => {
    const node = await HandDrivenNode.leading()
    await after(node, node.membership.add(4, FOURTH))
    await assert.rejects(node.membership.promote(4), {
      code: 'NOT_READY',
      message: /node 4 does not respond; check that it was started with an empty directory/,
    })
  })

  it('refuses to promote a node that has not caught up, with the number of missing entries', async () => {
    const node = await HandDrivenNode.leading()
    await after(node, node.membership.add(4, FOURTH))
    node.reached.add(4)
    acknowledges(node, 4, 1)
    for (let key = 1; key <= 300; key++) {
      node.submit(open(key, 60_000))
      await node.clock.turn()
    }
    await assert.rejects(node.membership.promote(4), {
      code: 'NOT_READY',
      message: /node 4 has not caught up \(3\d\d entries behind, at most 256 are allowed\); wait/,
    })
  })

  it('does not count on a voter that it reaches but refuses, as after the loss of a disk (fault 17)', async () => {
    const node = await HandDrivenNode.leading()
    await after(node, node.membership.add(4, FOURTH))
    node.reached.add(4)
    const acknowledgeAll = async (): Promise<void> => {
      acknowledges(node, 4, node.replica.status.lastIndex)
      await node.clock.pass(10)
    }
    await acknowledgeAll()
    const promoted = node.membership.promote(4)
    for (let round = 0; round < 6; round++) await acknowledgeAll()
    await promoted
    node.refused.add(4)
    await assert.rejects(after(node, node.membership.remove(1)), /only 0 of the 1 voters/)
    for (const id of [0, 4]) await assert.rejects(node.membership.transfer(id), /node 4 is not connected/)
  })

  it('keeps leadership if there is no other voter', async () => {
    const node = await HandDrivenNode.leading()
    assert.equal(await node.membership.transfer(0), 1)
  })
})
