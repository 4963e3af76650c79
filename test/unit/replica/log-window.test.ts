import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { FollowerProgress, RaftNode } from '../../../raft/index.js'
import { LOG_BUDGET, LogWindow } from '../../../src/replica/log-window.js'
import { leaderOne } from '../raft/one-node.js'

const MIB = 1024 * 1024
const ENTRIES = 200
/** The size of one entry. */
const INTERVAL_BYTES = 65

/** A leader whose log has an entry for each interval, and the window of that log. */
function windowOf(followers: () => FollowerProgress[], oldestSnapshot = Number.POSITIVE_INFINITY) {
  const raft: RaftNode = leaderOne()
  for (let index = 2; index <= ENTRIES; index++)
    raft.step([{ kind: 'propose', payload: Uint8Array.of(index) }])
  const parts = { raft, intervalBytes: INTERVAL_BYTES, followers, oldestSnapshot: () => oldestSnapshot }
  const window = new LogWindow(parts)
  return (index: number): number | undefined => window.startFor(index)?.index
}

function follower(match: number): FollowerProgress {
  return { id: 2, match, inSnapshot: false }
}

describe('the log behind a checkpoint', () => {
  it('is a window of eight intervals, or everything if there is less', () => {
    const startFor = windowOf(() => [])
    assert.equal(startFor(100), 92)
    assert.equal(startFor(9), 1)
    assert.equal(startFor(8), undefined)
  })

  it('stays within its budget with the largest interval, except for a snapshot that is being sent', () => {
    const keptOf = (count: number, payload: Uint8Array, oldest = Number.POSITIVE_INFINITY): number => {
      const raft = leaderOne()
      raft.step(Array.from({ length: count }, () => ({ kind: 'propose', payload })))
      const parts = { raft, intervalBytes: 16 * MIB, followers: () => [], oldestSnapshot: () => oldest }
      return count - new LogWindow(parts).startFor(count)!.index
    }
    assert.equal(keptOf(60_000, Uint8Array.of(1)), LOG_BUDGET.entries)
    assert.equal(keptOf(60_000, Uint8Array.of(1), 5), 59_995)
    assert.equal(keptOf(40, new Uint8Array(MIB)), LOG_BUDGET.bytes / MIB)
  })

  it('begins with what a follower still needs, even at checkpoints in quick succession', () => {
    let match = 60
    const startFor = windowOf(() => [follower(match)])
    assert.deepEqual([startFor(100), startFor(100), startFor(101), startFor(107)], [60, 60, 60, 60])
    match = 61
    assert.deepEqual([startFor(108), startFor(115)], [61, 61])
  })

  it('is not kept for a follower without progress for a whole window, until it makes progress', () => {
    let match = 60
    const startFor = windowOf(() => [follower(match)])
    assert.deepEqual([startFor(100), startFor(107), startFor(108)], [60, 60, 100])
    match = 104
    assert.equal(startFor(120), 104)
  })

  it('is kept after a snapshot that is being sent, but for sixty-four intervals at most', () => {
    assert.equal(windowOf(() => [], 50)(100), 50)
    assert.equal(windowOf(() => [], 0)(100), 36)
    assert.equal(windowOf(() => [follower(0)])(100), 36)
  })
})
