import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { WriteTracker } from '../../../raft/write-tracker.js'
import { append, entry, nodeOne, received } from './one-node.js'

const STATE = { term: 2, vote: 0 }

describe('the write tracker', () => {
  it('counts a write, and all writes before it, as persisted once it is reported as written', () => {
    const writes = new WriteTracker(0)
    writes.issue(undefined, [entry(1, 1), entry(2, 1)], 0)
    writes.issue(undefined, [entry(3, 1)], 0)
    assert.deepEqual([writes.persistedIndex, writes.issuedIndex], [0, 3])
    writes.written(1, 0)
    assert.equal(writes.persistedIndex, 2)
    writes.written(2, 0)
    writes.written(1, 0)
    assert.equal(writes.persistedIndex, 3)
  })

  it('does not count entries as persisted that were truncated while they were being written (fault 7)', () => {
    const writes = new WriteTracker(0)
    writes.issue(undefined, [entry(1, 1), entry(2, 1), entry(3, 1)], 0)
    writes.onTruncated(2)
    assert.deepEqual(writes.issue(STATE, [entry(2, 2), entry(3, 2)], 0), {
      id: 2,
      hardState: STATE,
      truncateFrom: 2,
      entries: [entry(2, 2), entry(3, 2)],
    })
    writes.written(1, 0)
    assert.equal(writes.persistedIndex, 1)
    writes.written(2, 0)
    assert.equal(writes.persistedIndex, 3)
  })

  it('lowers the persisted index when persisted entries are truncated (fault 7)', () => {
    const writes = new WriteTracker(5)
    writes.onTruncated(4)
    assert.deepEqual([writes.persistedIndex, writes.issuedIndex], [3, 3])
  })

  it('writes nothing when only entries are truncated that were never issued', () => {
    const writes = new WriteTracker(5)
    writes.onTruncated(6)
    assert.equal(writes.issue(undefined, [], 0), undefined)
  })

  it('truncates from the lowest index of several truncations', () => {
    const writes = new WriteTracker(9)
    writes.onTruncated(7)
    writes.onTruncated(4)
    writes.onTruncated(6)
    assert.equal(writes.issue(undefined, [], 0)?.truncateFrom, 4)
  })

  it('measures the latency of the oldest write in flight', () => {
    const writes = new WriteTracker(0)
    writes.issue(STATE, [], 3)
    writes.issue(STATE, [], 8)
    assert.equal(writes.latency(10), 7)
    writes.written(1, 9)
    assert.deepEqual([writes.latency(10), writes.stalledTicks(10)], [2, 1])
    writes.written(2, 0)
    assert.equal(writes.latency(10), 0)
  })

  it('throws when a write is reported that was never issued', () => {
    assert.throws(() => new WriteTracker(0).written(1, 0), /issued write/)
  })

  it('makes one write of a step, without entries that were appended and truncated within it', () => {
    const node = nodeOne({ term: 1, log: [1] })
    const { write } = node.step([
      received(2, append(1, 1, 1, [entry(2, 1), entry(3, 1)])),
      received(3, append(2, 1, 1, [entry(2, 2)])),
    ])
    assert.deepEqual(write, { id: 1, hardState: STATE, truncateFrom: undefined, entries: [entry(2, 2)] })
  })
})
