import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Input, Message, RaftNode } from '../../../raft/index.js'
import { accepted, append, entry, leaderOne, nodeOne, received, ticks } from './one-node.js'

const read = (id: number): Input => ({ kind: 'read_index', id })
const readResult = (id: number, index: number, term = 1): Message => ({
  kind: 'read_index_response',
  term,
  id,
  index,
})

function servingLeader(pendingReadsMax = 100): RaftNode {
  const node = leaderOne({ settings: { pendingReadsMax } })
  node.step([received(2, accepted(1)), received(3, accepted(1))])
  return node
}

function followerOfTwo(pendingReadsMax = 100): RaftNode {
  const node = nodeOne({ term: 1, settings: { pendingReadsMax } })
  node.step([received(2, append(1, 0, 0))])
  return node
}

describe('reads at the leader', () => {
  it('are refused before its no-op is committed (fault 4)', () => {
    const node = leaderOne()
    assert.equal(node.status().serving, false)
    const { reads, send } = node.step([read(7), received(2, { kind: 'read_index', term: 1, id: 5 })])
    assert.deepEqual(reads, [{ id: 7, index: undefined }])
    assert.deepEqual(send, [{ to: 2, message: readResult(5, 0) }])
  })

  it('of one step start one round at once, and are confirmed by a majority', () => {
    const node = servingLeader()
    const { send } = node.step([read(7), read(8), received(3, { kind: 'read_index', term: 1, id: 5 })])
    assert.deepEqual(
      send,
      [2, 3].map((to) => ({ to, message: append(1, 1, 1, [], 1, 1) })),
    )
    const confirmed = node.step([received(2, accepted(1, 1, 1))])
    assert.deepEqual(confirmed.reads, [
      { id: 7, index: 1 },
      { id: 8, index: 1 },
    ])
    assert.deepEqual(confirmed.send, [{ to: 3, message: readResult(5, 1) }])
  })

  it('that arrive during a round wait for the next one; responses to the old round don\u2019t confirm them (fault 5)', () => {
    const node = servingLeader()
    node.step([read(7)])
    assert.deepEqual(node.step([read(8)]).send, [])
    const first = node.step([received(2, accepted(1, 1, 1))])
    assert.deepEqual(first.reads, [{ id: 7, index: 1 }])
    assert.deepEqual(first.send[0]?.message, append(1, 1, 1, [], 1, 2))
    assert.deepEqual(node.step([received(3, accepted(1, 1, 1)), received(2, accepted(1, 1, 1))]).reads, [])
    assert.deepEqual(node.step([received(3, accepted(1, 1, 2))]).reads, [{ id: 8, index: 1 }])
  })

  it('are also confirmed by a refused append: a follower that lags still follows this leader', () => {
    const node = servingLeader()
    node.step([read(7)])
    const lagging: Message = { ...accepted(1, 1, 1), accepted: false } as Message
    assert.deepEqual(node.step([received(2, lagging)]).reads, [{ id: 7, index: 1 }])
  })

  it('are all refused when the leader steps down, followers\u2019 reads included', () => {
    const node = servingLeader()
    const { reads, send } = node.step([
      read(7),
      received(3, { kind: 'read_index', term: 1, id: 5 }),
      received(2, append(9, 0, 0)),
    ])
    assert.deepEqual(reads, [{ id: 7, index: undefined }])
    assert.deepEqual(send, [{ to: 3, message: readResult(5, 0) }])
  })

  it('beyond the limit are refused', () => {
    const node = servingLeader(2)
    assert.deepEqual(node.step([read(1), read(2), read(3)]).reads, [{ id: 3, index: undefined }])
    assert.deepEqual(node.step([read(4)]).reads, [{ id: 4, index: undefined }])
  })

  it('are confirmed in the same step if the leader is the only voter', () => {
    const node = nodeOne({ voters: [1] })
    node.step(ticks(1))
    node.step([{ kind: 'written', write: 1 }])
    assert.deepEqual(node.step([{ kind: 'written', write: 2 }]).committed, [entry(1, 1)])
    assert.deepEqual(node.step([read(7), read(8)]).reads, [
      { id: 7, index: 1 },
      { id: 8, index: 1 },
    ])
  })
})

describe('reads at a follower', () => {
  it('of one step go to the leader as one request, and are resolved once', () => {
    const node = followerOfTwo()
    const { send } = node.step([read(7), read(8)])
    assert.deepEqual(send, [{ to: 2, message: { kind: 'read_index', term: 1, id: 1 } }])
    assert.deepEqual(node.step([received(2, readResult(1, 4)), received(2, readResult(1, 4))]).reads, [
      { id: 7, index: 4 },
      { id: 8, index: 4 },
    ])
  })

  it('ignore responses to other requests (fault 11)', () => {
    const node = followerOfTwo()
    node.step([read(7)])
    assert.deepEqual(node.step([received(2, readResult(2, 4)), received(2, readResult(0, 4))]).reads, [])
  })

  const refused = [{ id: 7, index: undefined }]

  it('are refused when no leader is known', () => {
    assert.deepEqual(nodeOne().step([read(7)]).reads, refused)
    const candidate = nodeOne()
    candidate.step(ticks(10))
    assert.deepEqual(candidate.step([read(7)]).reads, refused)
  })

  it('are refused when the leader refuses, changes or disconnects', () => {
    for (const input of [
      received(2, readResult(1, 0)),
      received(3, append(2, 0, 0)),
      { kind: 'disconnected', peer: 2 } as const,
    ]) {
      const node = followerOfTwo()
      node.step([read(7)])
      assert.deepEqual(node.step([input]).reads, refused)
    }
  })

  it('are refused after an election timeout without a response, even if the leader is alive', () => {
    const node = followerOfTwo()
    node.step([read(7)])
    assert.deepEqual(node.step([...ticks(9), received(2, append(1, 0, 0))]).reads, [])
    assert.deepEqual(node.step(ticks(1)).reads, refused)
  })

  it('beyond the limit are refused until a response makes room', () => {
    const node = followerOfTwo(1)
    assert.deepEqual(node.step([read(1), read(7)]).reads, refused)
    node.step([received(2, readResult(1, 4))])
    assert.deepEqual(node.step([read(2)]).reads, [])
  })
})
