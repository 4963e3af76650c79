import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { EndedRun } from '../../../src/machine/records/generated.js'
import { newFailureMsOf } from '../../../src/server/metrics/new-failures.js'

const MINUTE_MS = 60_000

/** Returns the minute of the last new failure, for a job whose runs end in the minutes 1, 1 + period, and so on. */
function minuteOf(periodMinutes: number, outcomes: readonly EndedRun['outcome'][]): number {
  const runs = outcomes.map(
    (outcome, index) => ({ outcome, reason: '', endMs: (1 + index * periodMinutes) * MINUTE_MS }) as EndedRun,
  )
  const lastSuccessMs = runs.findLast(({ outcome }) => outcome === 'succeeded')?.endMs ?? 0
  const hasFailed = outcomes.findLast((outcome) => outcome !== 'skipped') !== 'succeeded'
  return newFailureMsOf({ hasFailed, runs: runs.slice(-20), lastSuccessMs }) / MINUTE_MS
}

describe('the time of a new failure', () => {
  it('is 0 once a run has succeeded', () => {
    assert.equal(minuteOf(1, ['failed', 'succeeded']), 0)
  })

  it('moves with each failure of a nightly job, and with a failure after a success', () => {
    assert.equal(minuteOf(1_440, ['failed']), 1)
    assert.equal(minuteOf(1_440, ['failed', 'interrupted']), 1_441)
    assert.equal(minuteOf(1, ['failed', 'succeeded', 'skipped', 'failed']), 4)
  })

  it('never rises while a frequent job goes on failing', () => {
    const minutes = [1, 2, 19, 20, 50].map((count) =>
      minuteOf(1, ['succeeded', ...new Array<'failed'>(count).fill('failed')]),
    )
    assert.deepEqual(minutes, [2, 2, 2, 1, 1])
  })
})
