/**
 * The invariants of a schedule that are cheap enough to check at every transition. They are checked in
 * production, so they must hold at every feature level. `inspection/schedule-invariants.ts` has the
 * invariants that involve claims.
 */
import { assert } from '../../../raft/assert.js'
import { LIMITS } from '../commands/limits.js'
import type { PendingRun } from '../records/generated.js'
import { isRunning, NO_HISTORY, type ScheduleChanges, type ScheduleEntry } from './schedules.js'

/** Call this before the changes are made. */
export function checkTransition(schedule: ScheduleEntry, { lastDueMs, runs, begun }: ScheduleChanges): void {
  const { name } = schedule
  const isForgotten = runs === NO_HISTORY.runs
  assert(
    lastDueMs === undefined || lastDueMs > schedule.lastDueMs || isForgotten,
    'P14: the last due time only moves forward',
    { name },
  )
  assert(
    begun === undefined || begun.token === schedule.begun?.token || !isRunning(schedule),
    'P14: a run begins only when the one before it has ended',
    { name },
  )
}

export function checkRecord(schedule: ScheduleEntry): void {
  const { name, times, runs, reports, pending, afterRepeat } = schedule
  assert(
    times.length <= LIMITS.timesPerScheduleMax && runs.length <= LIMITS.runsKeptMax && reports.length <= 3,
    'a schedule is bounded',
    { name },
  )
  if (pending !== undefined) checkWaitingTime(schedule, pending)
  if (afterRepeat !== undefined) checkWaitingTime(schedule, afterRepeat)
}

function checkWaitingTime({ name, runs, lastDueMs }: ScheduleEntry, waiting: PendingRun): void {
  if (waiting.isManual || waiting.dueMs === 0) return
  assert(waiting.dueMs <= lastDueMs, 'P14: a pending time cannot become due again', { name })
  const hasBegun = runs.some(
    ({ dueMs, outcome, isManual }) => dueMs === waiting.dueMs && outcome !== 'skipped' && !isManual,
  )
  assert(waiting.isRepeat || !hasBegun, 'P14: only a repeat has the time of an earlier run', { name })
}
