/** A schedule in the messages of the contract. */
import { ScheduleTimes } from '../../cluster/schedules/due-times.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import type { EndedRun, Moment } from '../../machine/records/generated.js'
import { hasHost, periodLeftMs } from '../../machine/schedules/next-step.js'
import { lineOf } from '../../machine/schedules/run-ends.js'
import {
  hasHostFor,
  hostCountOf,
  isRunning,
  type ScheduleEntry,
  timeKeyOf,
} from '../../machine/schedules/schedules.js'
import { isClockSetBack, isOverdue } from '../../machine/schedules/trouble.js'
import { RunOutcome, type ScheduleRun, type ScheduleState } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { CAUSES, explanationOf } from './schedule-messages.js'

const HOSTS_SHOWN_MAX = 20

const OUTCOMES = {
  succeeded: RunOutcome.SUCCEEDED,
  failed: RunOutcome.FAILED,
  interrupted: RunOutcome.INTERRUPTED,
  skipped: RunOutcome.SKIPPED,
} as const

/** `at` is the cluster time. */
export function scheduleState(schedule: ScheduleEntry, machine: ReadonlyMachine, at: number): ScheduleState {
  const { name, atLeastMs, lastSuccessMs, pending, begun } = schedule
  const now = machine.schedules.clock.momentAt(at)
  const paused = machine.claims.queues.get(name)?.suspension !== undefined
  const cronMs = new ScheduleTimes(machine.scheduleReading, schedule, now).nextMs
  const nextMs = Math.min(cronMs, pending === undefined ? now.wallMs + periodLeftMs(schedule, now) : cronMs)
  return {
    name,
    times: schedule.times.map((time) => {
      const { cron, timeZone, everyMs } = time
      return { cron, timeZone, everyMs, hasHost: hasHostFor(schedule, timeKeyOf(time)) }
    }),
    atLeastMs,
    queueWhenLate: schedule.queues,
    runs: schedule.runs.map(toRun).reverse(),
    running: isRunning(schedule) ? { ...toRun(lineOf(begun!)), outcome: RunOutcome.UNSPECIFIED } : undefined,
    pendingMs: pending?.sinceMs ?? 0,
    nextMs: Number.isFinite(nextMs) ? Math.max(0, nextMs) : 0,
    lastSuccessMs,
    hosts: [...hostsOf(schedule, machine).take(HOSTS_SHOWN_MAX)],
    hostCount: hostCountOf(schedule),
    paused,
    failed: schedule.hasFailed,
    overdue: isOverdue(schedule, paused, now),
    obstacle: obstacleOf(schedule, now),
    nowMs: now.wallMs,
  }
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
  const { pending } = schedule
  if (isClockSetBack(schedule, now)) return explanationOf('heldUp', 'clockSetBack')
  if (pending === undefined) return ''
  if (pending.obstacle !== '') return explanationOf('heldUp', pending.obstacle)
  return hasHost(schedule, pending)
    ? ''
    : 'no host offers to run it; start one, or retire it with "lockkeeper schedules forget"'
}
