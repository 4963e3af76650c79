import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Input, Message, RaftNode } from '../../../raft/index.js'
import { accepted, append, leaderOne, nodeOne, received, ticks } from './one-node.js'

const propose: Input = { kind: 'propose', payload: Uint8Array.of(7) }
const to = (peer: number): Input => ({ kind: 'transfer', to: peer })
const TIMEOUT_NOW: Message = { kind: 'timeout_now', term: 1 }

function servingLeader(): RaftNode {
  const node = leaderOne()
  node.step([received(2, accepted(1)), received(3, accepted(1))])
  return node
}

describe('a leader that transfers its leadership (§3.10)', () => {
  it('sends TimeoutNow at once, and only once, if the transferee has the whole log', () => {
    const node = servingLeader()
    const { send, status } = node.step([to(2)])
    assert.deepEqual(send, [{ to: 2, message: TIMEOUT_NOW }])
    assert.deepEqual([status.role, status.transferring], ['leader', true])
    assert.deepEqual(node.step(ticks(1)).send, [])
  })

  it('first sends the transferee what it lacks, and accepts no proposals meanwhile', () => {
    const node = servingLeader()
    node.step([propose])
    assert.deepEqual(node.step([to(2), propose]).send, [])
    assert.equal(node.status().lastIndex, 2)
    const { send } = node.step([received(2, accepted(2))])
    assert.deepEqual(
      send.filter(({ message }) => message.kind === 'timeout_now').map((outgoing) => outgoing.to),
      [2],
    )
  })

  it('gives up after an election timeout, or when the transferee disconnects', () => {
    const node = servingLeader()
    node.step([to(2)])
    for (let tick = 0; tick < 9; tick++) node.step([...ticks(1), received(3, accepted(1))])
    assert.equal(node.status().transferring, true)
    assert.equal(node.step([...ticks(1), propose]).status.lastIndex, 2)
    node.step(ticks(1))
    node.step([to(2), { kind: 'disconnected', peer: 2 }])
    assert.equal(node.status().transferring, false)
  })

  it('begins no other transfer in the tick in which it gave one up, so that waiting proposals go first', () => {
    const node = servingLeader()
    node.step([to(2)])
    for (let tick = 0; tick < 9; tick++) node.step([...ticks(1), received(3, accepted(1))])
    const { status, ignored } = node.step([...ticks(1), received(3, accepted(1)), to(3)])
    assert.equal(status.transferring, false)
    assert.deepEqual(
      ignored.map(({ reason }) => reason),
      ['transfer_failed', 'too_soon'],
    )
    assert.equal(node.step([...ticks(1), to(3)]).status.transferring, true)
  })

  it('begins no other transfer in the step in which it gave one up, even if that step has further ticks', () => {
    const node = servingLeader()
    node.step([to(2)])
    for (let tick = 0; tick < 9; tick++) node.step([...ticks(1), received(3, accepted(1))])
    const { ignored } = node.step([...ticks(2), to(3)])
    assert.deepEqual(
      ignored.map(({ reason }) => reason),
      ['transfer_failed', 'too_soon'],
    )
    assert.equal(node.step([to(3)]).status.transferring, false)
    assert.equal(node.step([...ticks(1), to(3)]).status.transferring, true)
  })

  it('ignores a transfer to itself, to a non-member or during another transfer, and any request to a follower', () => {
    assert.equal(servingLeader().step([to(1)]).status.transferring, false)
    assert.equal(servingLeader().step([to(4)]).status.transferring, false)
    assert.deepEqual(
      servingLeader()
        .step([to(2), to(3)])
        .send.map((outgoing) => outgoing.to),
      [2],
    )
    assert.equal(nodeOne().step([to(2)]).status.transferring, false)
  })

  it('steps down and votes for its transferee', () => {
    const node = servingLeader()
    const vote: Message = {
      kind: 'request_vote',
      term: 2,
      preVote: false,
      transfer: true,
      lastIndex: 1,
      lastTerm: 1,
    }
    const { status, sendAfterWrite } = node.step([to(2), received(2, vote)])
    assert.deepEqual([status.role, status.term], ['follower', 2])
    assert.deepEqual(sendAfterWrite, [
      { to: 2, message: { kind: 'request_vote_response', term: 2, preVote: false, granted: true } },
    ])
  })
})

describe('a follower', () => {
  it('that receives TimeoutNow campaigns without pre-vote, and marks the election as a transfer', () => {
    const node = nodeOne({ term: 1 })
    node.step([received(2, append(1, 0, 0))])
    const { status, write, send } = node.step([received(2, TIMEOUT_NOW)])
    assert.deepEqual([status.role, status.term, write?.hardState], ['candidate', 2, { term: 2, vote: 1 }])
    const vote = { kind: 'request_vote', term: 2, preVote: false, transfer: true, lastIndex: 0, lastTerm: 0 }
    assert.deepEqual(
      send.map(({ message }) => message),
      [vote, vote],
    )
  })

  it('ignores TimeoutNow of an earlier term (fault 11), or while its disk has stalled (fault 28)', () => {
    assert.equal(nodeOne({ term: 2 }).step([received(2, TIMEOUT_NOW)]).status.term, 2)
    const stalled = nodeOne({ term: 1 })
    stalled.step([received(2, append(2, 0, 0)), ...ticks(1)])
    stalled.step(ticks(10))
    assert.equal(stalled.step([...ticks(1), received(2, { ...TIMEOUT_NOW, term: 2 })]).status.term, 2)
  })

  it('with a live leader responds to a candidate only if the leader asked for the election (fault 9)', () => {
    for (const transfer of [false, true]) {
      const node = nodeOne({ term: 1 })
      const vote: Message = {
        kind: 'request_vote',
        term: 2,
        preVote: false,
        transfer,
        lastIndex: 0,
        lastTerm: 0,
      }
      const { sendAfterWrite } = node.step([received(2, append(1, 0, 0)), received(3, vote)])
      assert.equal(
        sendAfterWrite.some(({ to }) => to === 3),
        transfer,
      )
    }
  })
})
