import { LIMITS } from '../commands/limits.js'
import type { Moment } from '../records/generated.js'
import { areReplaced, isRunning, type ScheduleEntry } from './schedules.js'

/** True if the clocks were set back after a time was due. No time runs twice, so nothing runs until they have passed it again. */
export function isClockSetBack({ lastDueMs }: ScheduleEntry, now: Moment): boolean {
  return lastDueMs > now.wallMs + LIMITS.dueAheadMsMax
}

/** True if a run should have begun, and nobody has meant to prevent it. */
export function isOverdue(schedule: ScheduleEntry, isPaused: boolean, now: Moment): boolean {
  const { owedSinceMs, pending } = schedule
  if (isClockSetBack(schedule, now)) return true
  if (owedSinceMs === 0 || isPaused || isRunning(schedule)) return false
  if (pending?.sinceMs === owedSinceMs && areReplaced(schedule, pending.times)) return false
  return now.wallMs - owedSinceMs > LIMITS.overdueAfterMs
}
