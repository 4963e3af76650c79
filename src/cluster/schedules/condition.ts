/** How a schedule is. The command line, the web page and the metrics all show what `conditionOf` says. */
import { LIMITS } from '../../machine/commands/limits.js'
import type { Moment, PendingRun } from '../../machine/records/generated.js'
import type { ScheduleReading } from '../../machine/schedules/context.js'
import { isClockSetBack } from '../../machine/schedules/next-step.js'
import { hostCountOf, isReplaced, isRunning, type ScheduleEntry } from '../../machine/schedules/schedules.js'
import { msSince } from '../../machine/schedules/wall-clock.js'
import { ScheduleTimes } from './due-times.js'

/** `ScheduleCondition` in the contract says what each one means. */
export type ConditionName =
  'clockSetBack' | 'paused' | 'hanging' | 'running' | 'overdue' | 'failed' | 'noHost' | 'due' | 'ok'

/** Returns the first condition that applies, in the order of `ConditionName`. */
export function conditionOf(state: ScheduleReading, schedule: ScheduleEntry, now: Moment): ConditionName {
  if (isClockSetBack(schedule, now)) return 'clockSetBack'
  if (state.claims.queues.get(schedule.name)?.suspension !== undefined) return 'paused'
  if (isRunning(schedule)) return isHanging(state, schedule, now) ? 'hanging' : 'running'
  if (owesRun(schedule, now)) return 'overdue'
  if (schedule.hasFailed) return 'failed'
  // Hosts with their own scheduler are not connected between their runs.
  if (schedule.times.length > 0 && hostCountOf(schedule) === 0) return 'noHost'
  return waitingRunOf(schedule) === undefined ? 'ok' : 'due'
}

/** True if runs do not begin although nobody has meant to prevent them. */
export function isOverdue(condition: ConditionName): boolean {
  return condition === 'overdue' || condition === 'hanging' || condition === 'clockSetBack'
}

/** The pending run, unless it belongs to an expression that a deployment has replaced. */
export function waitingRunOf(schedule: ScheduleEntry): PendingRun | undefined {
  const { pending } = schedule
  return pending === undefined || isReplaced(schedule, pending) ? undefined : pending
}

function owesRun(schedule: ScheduleEntry, now: Moment): boolean {
  const { owedSinceMs, pending } = schedule
  const isReplaced = pending?.sinceMs === owedSinceMs && waitingRunOf(schedule) === undefined
  return owedSinceMs > 0 && !isReplaced && now.wallMs - owedSinceMs > LIMITS.overdueAfterMs
}

/** A job that often outlasts its period has long successes in its record, and so does not count as hanging. */
function isHanging(state: ScheduleReading, schedule: ScheduleEntry, now: Moment): boolean {
  const { start, everyMs, pending } = schedule.begun!
  const tookMs = msSince(start, now)
  const hasOwnScheduler = pending === undefined
  if (hasOwnScheduler || tookMs <= LIMITS.overdueAfterMs) return false
  const successes = schedule.runs.filter(({ outcome }) => outcome === 'succeeded')
  if (successes.some(({ startMs, endMs }) => tookMs < 2 * (endMs - startMs))) return false
  const startMs = now.wallMs - tookMs
  const nextMs =
    everyMs > 0 ? startMs + everyMs : new ScheduleTimes(state, schedule, now).offeredAfter(startMs)
  return now.wallMs - nextMs > LIMITS.overdueAfterMs
}
