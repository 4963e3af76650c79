/** What operators do to a schedule. To pause it is to suspend its name. */
import type { CommandReply } from '../commands/command.js'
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
import { oldestOffer } from './next-step.js'
import { ended } from './run-ends.js'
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

export function runSchedule(context: ScheduleContext, name: string): CommandReply {
  const schedule = context.schedules.get(name)
  if (schedule === undefined) return NO_SCHEDULE
  if (!context.schedules.clock.isCurrent) return CLOCK_UNKNOWN
  if (context.claims.queues.get(name)?.suspension !== undefined) return IS_PAUSED
  if (isRunning(schedule)) return IS_RUNNING
  if (oldestOffer(context, schedule, []) === undefined) return NO_HOST
  const { pending } = schedule
  if (pending !== undefined) {
    if (!areReplaced(schedule, pending.times)) return IS_PENDING
    skip(context, schedule, pending, 'dropped')
  }
  const { wallMs } = nowOf(context)
  const hasCron = schedule.offers.keys().some((key) => key !== PERIOD_KEY)
  change(
    context,
    schedule,
    withPending(schedule, { ...newPending(hasCron ? wallMs : 0, wallMs, []), isManual: true }),
  )
  return { kind: 'done', count: 1 }
}

/** Hosts that wait would offer again at once, so their times stay, and begin now. */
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

/** A steal ends the cooldown of the name, and so the current period and the time of `atLeast`. */
export function onSteal(context: ScheduleContext, name: string): void {
  const schedule = context.schedules.get(name)
  if (schedule === undefined) return
  change(context, schedule, { period: undefined, begun: isRunning(schedule) ? schedule.begun : undefined })
}

/** What a cluster that is restored from a backup has of a schedule. It repeats nothing, because the old cluster may have run it. */
export function restoredSchedule(backup: ScheduleContext, schedule: ScheduleEntry): ScheduleRecord {
  const now = nowOf(backup)
  const { pending, begun, period } = schedule
  const result = { outcome: 'interrupted', message: '', exitCode: undefined } as const
  const report = {
    about: 'interrupted',
    reason: 'restored',
    dueMs: begun?.pending?.dueMs ?? 0,
    notBeforeAt: 0,
  } as const
  const after = isRunning(schedule)
    ? { ...schedule, ...ended(schedule, now, result, 'restored'), reports: withReport(schedule, report) }
    : schedule
  const lengthMs = period?.lengthMs ?? schedule.times.find(({ everyMs }) => everyMs > 0)?.everyMs
  return {
    ...after,
    begun: after.begun && { ...after.begun, pending: undefined },
    runs: pending === undefined ? after.runs : withRun(after, skippedRun(pending, 'restored', now.wallMs)),
    // With a start in the far future, only the cluster time counts, and that goes on from the restore.
    period:
      lengthMs === undefined
        ? undefined
        : { start: { wallMs: Number.MAX_SAFE_INTEGER, at: now.at }, lengthMs },
    pending: undefined,
    reservation: undefined,
    owedSinceMs: 0,
    activeAt: now.at,
    restoredAt: now.at,
  }
}
