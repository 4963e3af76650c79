/**
 * The operations that operators perform on a schedule. Pausing is not among them: it suspends the schedule's
 * name.
 */
import type { CommandReply, RunSchedule } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { CLOCK_UNKNOWN, refuse } from '../commands/refusals.js'
import type { ScheduleRecord } from '../records/generated.js'
import {
  change,
  newPending,
  nowOf,
  remove,
  skip,
  skippedRun,
  withPending,
  withReport,
  withRun,
} from './changes.js'
import type { ScheduleContext } from './context.js'
import { hasLeftover, obstacleOf, oldestOffer } from './next-step.js'
import { ended, INTERRUPTED } from './run-ends.js'
import {
  areReplaced,
  hostCountOf,
  isRunning,
  NO_HISTORY,
  PERIOD_KEY,
  type ScheduleEntry,
  timeKeyOf,
} from './schedules.js'

const NO_SCHEDULE = refuse(
  'NOT_HELD',
  'there is no schedule with this name; list them with "lockkeeper schedules"',
)
const NO_HOST = refuse(
  'NOT_HELD',
  'no run was started, because no host waits for one; start a host, or run the job with its own scheduler',
)
const IS_PAUSED = refuse('CONFLICT', 'no run was started, because the schedule is paused; resume it first')
const IS_PENDING = refuse(
  'CONFLICT',
  'no further run was started, because one is due already and waits to begin',
)
const IS_RUNNING = refuse(
  'CONFLICT',
  'nothing was changed, because a run is in progress; wait until it has ended',
)
const IS_HELD = refuse(
  'CONFLICT',
  'no run was started, because its name is held, awaited or in cooldown; "lockkeeper why" shows who has it',
)
const HAS_NO_TIMES = refuse(
  'CONFLICT',
  'no run was started, because only a host with a cron expression runs a given time; give no time',
)
const IS_NOT_DUE = refuse(
  'CONFLICT',
  'no run was started, because this time has not come yet; give an earlier one',
)

export function runSchedule(context: ScheduleContext, { name, dueMs: givenMs }: RunSchedule): CommandReply {
  const schedule = context.schedules.get(name)
  if (schedule === undefined) return NO_SCHEDULE
  if (!context.schedules.clock.isCurrent) return CLOCK_UNKNOWN
  if (context.claims.queues.get(name)?.suspension !== undefined) return IS_PAUSED
  if (isRunning(schedule)) return IS_RUNNING
  if (oldestOffer(context, schedule, []) === undefined) return NO_HOST
  const { pending, afterRepeat } = schedule
  if ([pending, afterRepeat].some((run) => run && !areReplaced(schedule, run.times))) return IS_PENDING
  const { wallMs } = nowOf(context)
  const cronKeys = schedule.times
    .map(timeKeyOf)
    .filter((key) => key !== PERIOD_KEY && schedule.offers.has(key))
  const hasCron = cronKeys.length > 0
  if (givenMs > 0 && !hasCron) return HAS_NO_TIMES
  if (givenMs > wallMs) return IS_NOT_DUE
  if (hasCron && wouldMeetHolder(context, schedule)) return IS_HELD
  for (const run of [pending, afterRepeat]) if (run !== undefined) skip(context, schedule, run, 'dropped')
  const { runNowRepeatsFailedTime } = context.rules
  const dueMs = hasCron ? givenMs || (runNowRepeatsFailedTime && failedTimeOf(schedule)) || wallMs : 0
  const untilMs = hasCron ? wallMs + LIMITS.runLateMsMax : 0
  // Prefer the cron hosts, because a host with a period would run the job without its due time.
  const times = context.rules.runNowPrefersCron && schedule.offers.has(PERIOD_KEY) ? cronKeys : []
  change(
    context,
    schedule,
    withPending(schedule, { ...newPending(dueMs, wallMs, times), untilMs, isManual: true }),
  )
  return runNowRepeatsFailedTime ? { kind: 'runDue', dueMs } : { kind: 'done', count: 1 }
}

/**
 * True if another claim would cause a cron run to be skipped now. Leftovers do not count, because they are
 * about to be removed.
 */
function wouldMeetHolder(context: ScheduleContext, schedule: ScheduleEntry): boolean {
  if (!context.rules.runNowNeedsFreeName || schedule.queues || hasLeftover(context, schedule.name))
    return false
  return obstacleOf(context, schedule, nowOf(context), true) === 'held'
}

/**
 * Returns the due time of the last run if it failed or was interrupted, and otherwise 0. It falls back on
 * `begun` if the history has only skipped times.
 */
function failedTimeOf({ runs, hasFailed, begun }: ScheduleEntry): number {
  const last = runs.findLast(({ outcome }) => outcome !== 'skipped')
  if (last === undefined) return hasFailed ? (begun?.pending?.dueMs ?? 0) : 0
  return last.outcome === 'succeeded' ? 0 : last.dueMs
}

/**
 * Deletes a schedule. Waiting hosts would recreate it at once, so if there are any, it only clears the
 * history and counts their times from now.
 */
export function forgetSchedule(context: ScheduleContext, name: string): CommandReply {
  const schedule = context.schedules.get(name)
  if (schedule === undefined) return NO_SCHEDULE
  if (!context.schedules.clock.isCurrent) return CLOCK_UNKNOWN
  if (isRunning(schedule)) return IS_RUNNING
  const count = hostCountOf(schedule)
  const offered = schedule.times.filter((time) => schedule.offers.has(timeKeyOf(time)))
  if (count === 0) remove(context, schedule)
  else
    change(context, schedule, {
      ...NO_HISTORY,
      times: offered.map((time) => ({ ...time, since: nowOf(context) })),
    })
  return { kind: 'done', count }
}

/** Ends the current period and the wait for `atLeast`, because a steal also ends the name's cooldown. */
export function onSteal(context: ScheduleContext, name: string): void {
  const schedule = context.schedules.get(name)
  if (schedule === undefined) return
  change(context, schedule, { period: undefined, begun: isRunning(schedule) ? schedule.begun : undefined })
}

/**
 * Returns the schedule as a restored cluster starts with it. Pending and interrupted runs are not repeated,
 * because the old cluster may have run them.
 */
export function restoredSchedule(backup: ScheduleContext, schedule: ScheduleEntry): ScheduleRecord {
  const now = nowOf(backup)
  const { pending, afterRepeat, begun, period } = schedule
  const report = {
    about: 'interrupted',
    reason: 'restored',
    dueMs: begun?.pending?.dueMs ?? 0,
    notBeforeAt: 0,
  } as const
  const after = isRunning(schedule)
    ? {
        ...schedule,
        ...ended(backup, schedule, INTERRUPTED, 'restored'),
        reports: withReport(schedule, report),
      }
    : schedule
  const waiting = [pending, afterRepeat].filter((run) => run !== undefined)
  const lengthMs = period?.lengthMs ?? schedule.times.find(({ everyMs }) => everyMs > 0)?.everyMs
  return {
    ...after,
    begun: after.begun && { ...after.begun, pending: undefined },
    runs: waiting.reduce(
      (runs, run) => withRun({ runs }, skippedRun(run, 'restored', now.wallMs)),
      after.runs,
    ),
    // A wall-clock start in the far future makes `msSince` use only cluster time, which resumes at the
    // restore.
    period:
      lengthMs === undefined
        ? undefined
        : { start: { wallMs: Number.MAX_SAFE_INTEGER, at: now.at, doubtMs: 0 }, lengthMs },
    pending: undefined,
    afterRepeat: undefined,
    reservation: undefined,
    owedSinceMs: 0,
    activeAt: now.at,
    restoredAt: now.at,
  }
}
