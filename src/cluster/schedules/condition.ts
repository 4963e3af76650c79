/** The health of a schedule, as the command line, the web page and the metrics show it. */
import { LIMITS } from '../../machine/commands/limits.js'
import type { Moment, PendingRun } from '../../machine/records/generated.js'
import type { ScheduleReading } from '../../machine/schedules/context.js'
import { isClockSetBack } from '../../machine/schedules/next-step.js'
import { hostCountOf, isReplaced, isRunning, type ScheduleEntry } from '../../machine/schedules/schedules.js'
import { msSince } from '../../machine/schedules/wall-clock.js'
import { ScheduleTimes } from './due-times.js'

/** The meanings are documented at `ScheduleCondition` in lockkeeper.proto. */
export type ConditionName =
  'clockSetBack' | 'paused' | 'hanging' | 'running' | 'overdue' | 'failed' | 'noHost' | 'due' | 'ok'

/** Returns the first condition that applies, in the order of `ConditionName`. */
export function conditionOf(state: ScheduleReading, schedule: ScheduleEntry, now: Moment): ConditionName {
  if (isClockSetBack(schedule, now)) return 'clockSetBack'
  if (state.claims.queues.get(schedule.name)?.suspension !== undefined) return 'paused'
  if (isRunning(schedule)) return isHanging(state, schedule, now) ? 'hanging' : 'running'
  if (owesRun(schedule, now)) return 'overdue'
  if (schedule.hasFailed) return 'failed'
  // A schedule without stored times needs no host, because its hosts use their own scheduler and disconnect
  // between runs.
  if (schedule.times.length > 0 && hostCountOf(schedule) === 0) return 'noHost'
  return waitingRunOf(schedule) === undefined ? 'ok' : 'due'
}

/** True if runs fail to begin although nobody has paused the schedule. */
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

/**
 * True if the current run has delayed the next run for too long. Some jobs often outlast their period, so the
 * run must also have taken twice as long as every recorded success.
 */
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
