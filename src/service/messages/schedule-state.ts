import {
  type ConditionName,
  conditionOf,
  isOverdue,
  waitingRunOf,
} from '../../cluster/schedules/condition.js'
import { ScheduleTimes } from '../../cluster/schedules/due-times.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import type { EndedRun, Moment } from '../../machine/records/generated.js'
import type { ScheduleReading } from '../../machine/schedules/context.js'
import { hasHost, isClockSetBack, periodLeftMs } from '../../machine/schedules/next-step.js'
import { lineOf } from '../../machine/schedules/run-ends.js'
import {
  areReplaced,
  hasHostFor,
  hostCountOf,
  isRunning,
  PERIOD_KEY,
  type ScheduleEntry,
  timeKeyOf,
} from '../../machine/schedules/schedules.js'
import { problemOfDayFields } from '../../platform/cron/cron-spelling.js'
import {
  RunOutcome,
  ScheduleCondition,
  type ScheduleRun,
  type ScheduleState,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { CAUSES, explanationOf } from './schedule-messages.js'

const HOSTS_SHOWN_MAX = 20

const OUTCOMES = {
  succeeded: RunOutcome.SUCCEEDED,
  failed: RunOutcome.FAILED,
  interrupted: RunOutcome.INTERRUPTED,
  skipped: RunOutcome.SKIPPED,
} as const

const CONDITIONS: Readonly<Record<ConditionName, ScheduleCondition>> = {
  clockSetBack: ScheduleCondition.CLOCK_SET_BACK,
  paused: ScheduleCondition.PAUSED,
  hanging: ScheduleCondition.HANGING,
  running: ScheduleCondition.RUNNING,
  overdue: ScheduleCondition.OVERDUE,
  failed: ScheduleCondition.FAILED,
  noHost: ScheduleCondition.NO_HOST,
  due: ScheduleCondition.DUE,
  ok: ScheduleCondition.OK,
}

/** `at` is the cluster time. */
export function scheduleState(schedule: ScheduleEntry, machine: ReadonlyMachine, at: number): ScheduleState {
  const { name, atLeastMs, lastSuccessMs, begun } = schedule
  const state = machine.scheduleReading
  const now = machine.schedules.clock.momentAt(at)
  const pause = state.claims.queues.get(name)?.suspension
  const condition = conditionOf(state, schedule, now)
  return {
    name,
    times: schedule.times.map((time) => {
      const { cron, timeZone, everyMs } = time
      const problem = (cron !== '' && problemOfDayFields(cron)) || ''
      return { cron, timeZone, everyMs, hasHost: hasHostFor(schedule, timeKeyOf(time)), problem }
    }),
    atLeastMs,
    queueWhenLate: schedule.queues,
    runs: schedule.runs.map(toRun).reverse(),
    running: isRunning(schedule) ? { ...toRun(lineOf(begun!)), outcome: RunOutcome.UNSPECIFIED } : undefined,
    pendingMs: waitingRunOf(schedule)?.sinceMs ?? 0,
    nextMs: pause === undefined ? nextTimeOf(state, schedule, now) : 0,
    lastSuccessMs,
    hosts: [...hostsOf(schedule, machine).take(HOSTS_SHOWN_MAX)],
    hostCount: hostCountOf(schedule),
    paused: pause !== undefined,
    failed: schedule.hasFailed,
    overdue: isOverdue(condition),
    obstacle: obstacleOf(schedule, now),
    nowMs: now.wallMs,
    condition: CONDITIONS[condition],
    pausedBy: pause?.by ?? '',
    pauseNote: pause?.note ?? '',
  }
}

/** Returns the wall-clock time of the next run, or 0 if there is none. */
function nextTimeOf(state: ScheduleReading, schedule: ScheduleEntry, now: Moment): number {
  const awaitsPeriod = waitingRunOf(schedule) === undefined && !areReplaced(schedule, [PERIOD_KEY])
  const periodMs = awaitsPeriod ? now.wallMs + periodLeftMs(schedule, now) : Number.POSITIVE_INFINITY
  const nextMs = Math.min(new ScheduleTimes(state, schedule, now).nextOfferedMs, periodMs)
  return Number.isFinite(nextMs) ? Math.max(0, nextMs) : 0
}

function toRun(run: EndedRun): ScheduleRun {
  const { dueMs, firstDueMs, token, host, user, startMs, endMs, exitCode } = run
  const message = run.message || CAUSES[run.reason]
  return {
    outcome: OUTCOMES[run.outcome],
    dueMs,
    firstDueMs,
    token,
    host,
    user,
    startMs,
    endMs,
    message,
    exitCode,
    manual: run.isManual,
  }
}

function* hostsOf(schedule: ScheduleEntry, { sessions }: ReadonlyMachine): Generator<string, void> {
  if (isRunning(schedule)) yield schedule.begun!.host
  for (const offers of schedule.offers.values())
    for (const { label, session } of offers) yield label || sessions.get(session)!.label
}

function obstacleOf(schedule: ScheduleEntry, now: Moment): string {
  const pending = waitingRunOf(schedule)
  if (isClockSetBack(schedule, now)) return explanationOf('heldUp', 'clockSetBack')
  if (pending === undefined) return ''
  if (pending.obstacle !== '') return explanationOf('heldUp', pending.obstacle)
  return hasHost(schedule, pending)
    ? ''
    : 'no host offers to run it; start one, or retire it with "lockkeeper schedules forget"'
}
