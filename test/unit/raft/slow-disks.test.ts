import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Input, Message, Output, RaftNode } from '../../../raft/index.js'
import { accepted, append, entry, leaderOne, nodeOne, received, refused, ticks } from './one-node.js'

const SIGN_OF_LIFE = refused(0, 0, 0)
const PROPOSAL: Input = { kind: 'propose', payload: Uint8Array.of(1) }
const WRITTEN: Input = { kind: 'written', write: 1 }
const request = (term: number, preVote: boolean): Message => {
  return { kind: 'request_vote', term, preVote, transfer: false, lastIndex: 0, lastTerm: 0 }
}
const grant = (term: number, preVote: boolean): Message => {
  return { kind: 'request_vote_response', term, preVote, granted: true }
}

/** The node gets this message from both peers at each tick. */
function pass(node: RaftNode, count: number, message: Message): Output[] {
  return ticks(count).map((tick) => node.step([tick, received(2, message), received(3, message)]))
}

describe('a follower that waits for its disk', () => {
  it('shows that it lives once per heartbeat interval, until its disk counts as frozen', () => {
    const node = nodeOne({ term: 1 })
    assert.deepEqual(node.step([received(2, append(1, 0, 0, [entry(1, 1)]))]).send, [])
    const sent = ticks(200).flatMap((tick) => node.step([tick, received(2, append(1, 1, 1, [], 0, 7))]).send)
    assert.deepEqual(sent, Array(60).fill({ to: 2, message: { ...SIGN_OF_LIFE, round: 7 } }))
  })

  it('refuses pre-votes until its vote has had time to count, and gives its candidate a whole timeout', () => {
    const node = nodeOne()
    node.step([received(2, request(1, false)), ...ticks(1)])
    const [early] = node.step([...ticks(50), received(3, request(2, true))]).send
    assert.deepEqual(early?.message, { ...grant(1, true), granted: false })
    const [overtaking] = node.step([WRITTEN, received(3, request(2, true))]).send
    assert.deepEqual(overtaking?.message, early?.message)
    const [late] = node.step([...ticks(2), received(3, request(2, true))]).send
    assert.deepEqual(late?.message, grant(2, true))
    assert.equal(node.step(ticks(7)).status.role, 'follower')
    assert.equal(node.step(ticks(1)).status.role, 'candidate')
  })

  it('asks for no vote after TimeoutNow before its log is on disk', () => {
    const node = nodeOne({ term: 1 })
    node.step([received(2, append(1, 0, 0, [entry(1, 1)]))])
    const { send, sendAfterWrite } = node.step([received(2, { kind: 'timeout_now', term: 1 })])
    assert.deepEqual([send.length, sendAfterWrite.length], [0, 2])
  })
})

describe('a candidate with slow voters', () => {
  it('wins by a vote that comes after its timeout', () => {
    const node = nodeOne()
    node.step([...ticks(10), received(2, grant(1, true))])
    node.step([WRITTEN, ...ticks(100)])
    const { status } = node.step([received(2, grant(1, false))])
    assert.deepEqual([status.role, status.term], ['leader', 1])
  })

  it('ignores the votes for a term that it had entered before its restart', () => {
    const node = nodeOne({ term: 1, vote: 1 })
    assert.equal(node.step([...ticks(10), received(2, grant(1, false))]).status.role, 'candidate')
  })
})

describe('a leader with a slow disk', () => {
  it('stays while the others are as slow, and neither commits nor sends again for a sign of life', () => {
    const node = leaderOne()
    node.step([PROPOSAL])
    const sent = pass(node, 100, SIGN_OF_LIFE).flatMap(({ send }) => send)
    assert.deepEqual([node.status().role, node.status().commitIndex], ['leader', 0])
    assert.ok(sent.every(({ message }) => message.kind === 'append_entries' && message.entries.length === 0))
  })

  it('hands over when its write has taken four times as long as the commit', () => {
    const node = leaderOne()
    node.step([PROPOSAL])
    pass(node, 4, accepted(1))
    pass(node, 16, accepted(2))
    assert.equal(node.status().role, 'leader')
    const { status, send } = node.step(ticks(1))
    assert.deepEqual(
      [status.role, send],
      ['follower', [{ to: 2, message: { kind: 'timeout_now', term: 1 } }]],
    )
  })

  it('waits for a transferee that is as slow as the majority', () => {
    const node = leaderOne()
    node.step([received(2, accepted(1)), PROPOSAL, { kind: 'transfer', to: 2 }])
    pass(node, 40, SIGN_OF_LIFE)
    const { send } = node.step([received(2, accepted(2))])
    assert.deepEqual(send.at(-1), { to: 2, message: { kind: 'timeout_now', term: 1 } })
  })
})
