import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Progress } from '../../../raft/progress.js'

function summary({ match, next, canSend }: Progress): [match: number, next: number, open: boolean] {
  return [match, next, canSend]
}

describe('the progress of a follower', () => {
  it('keeps `next` and allows one append in flight while probing', () => {
    const progress = new Progress(10, 0)
    progress.sent(14)
    assert.deepEqual(summary(progress), [0, 10, false])
    progress.onAccepted(14)
    assert.deepEqual(summary(progress), [14, 15, true])
  })

  it('advances `next` without waiting for responses while replicating', () => {
    const progress = new Progress(1, 0)
    progress.onAccepted(0)
    progress.sent(5)
    progress.sent(9)
    assert.deepEqual(summary(progress), [0, 10, true])
    progress.onAccepted(5)
    assert.deepEqual(summary(progress), [5, 10, true])
  })

  it('goes back to the hint of a refusal, but never to `match` or before', () => {
    const progress = new Progress(10, 0)
    progress.onRefused(9, 4)
    assert.deepEqual(summary(progress), [0, 5, true])
    progress.onAccepted(4)
    progress.sent(9)
    progress.onRefused(9, 2)
    assert.deepEqual(summary(progress), [4, 5, true])
  })

  it('ignores a delayed refusal at or before `match` (fault 11)', () => {
    const progress = new Progress(10, 0)
    progress.onAccepted(9)
    progress.sent(12)
    progress.onRefused(9, 4)
    progress.onRefused(7, 4)
    assert.deepEqual(summary(progress), [9, 13, true])
  })

  it('ignores a delayed refusal that is not for the probe in flight (fault 11)', () => {
    const progress = new Progress(20, 0)
    progress.sent(25)
    progress.onRefused(12, 4)
    progress.onRefused(24, 4)
    assert.deepEqual(summary(progress), [0, 20, false])
  })

  it('after a broken connection sends no entries before the next response, and then all that were in flight', () => {
    const progress = new Progress(1, 0)
    progress.onAccepted(3)
    progress.sent(9)
    progress.sentCommit = 8
    progress.onDisconnected()
    assert.deepEqual(summary(progress), [3, 4, false])
    assert.equal(progress.sentCommit, 3)
    progress.onAccepted(3)
    assert.deepEqual(summary(progress), [3, 4, true])
  })

  it('resets `match` when a probe is refused there: the follower lost entries that it had acknowledged', () => {
    const progress = new Progress(1, 0)
    progress.onAccepted(7)
    progress.onDisconnected()
    progress.onRefused(7, 3)
    assert.deepEqual(summary(progress), [0, 4, true])
  })

  it('needs a snapshot when the next entry was compacted, once the follower has responded', () => {
    const progress = new Progress(10, 0)
    progress.sent(12)
    assert.equal(progress.beginSnapshotIfNeeded(9), false)
    assert.equal(progress.beginSnapshotIfNeeded(20), false)
    assert.deepEqual(summary(progress), [0, 21, false])
    progress.onRefused(20, 4)
    assert.equal(progress.beginSnapshotIfNeeded(20), true)
    assert.equal(progress.beginSnapshotIfNeeded(20), false)
    assert.deepEqual([...summary(progress), progress.inSnapshot], [0, 21, false, true])
  })

  it('allows no entries while a snapshot is being sent, whatever the follower responds', () => {
    const progress = new Progress(5, 0)
    progress.onAccepted(4)
    progress.beginSnapshotIfNeeded(20)
    progress.onRefused(20, 4)
    progress.onDisconnected()
    progress.onAccepted(6)
    assert.deepEqual([...summary(progress), progress.inSnapshot], [6, 21, false, true])
    progress.onAccepted(30)
    assert.deepEqual([...summary(progress), progress.inSnapshot], [30, 31, false, true])
    progress.snapshotEnded()
    assert.deepEqual([...summary(progress), progress.inSnapshot], [30, 31, true, false])
  })

  it('learns from the next response whether the snapshot arrived', () => {
    const progress = new Progress(5, 0)
    progress.onAccepted(4)
    progress.beginSnapshotIfNeeded(20)
    progress.snapshotEnded()
    assert.deepEqual([...summary(progress), progress.inSnapshot], [4, 21, false, false])
    progress.onAccepted(20)
    progress.snapshotEnded()
    assert.deepEqual(summary(progress), [20, 21, true])
  })
})
