/**
 * Advances schedules: cron times become due, and pending runs are skipped, delayed, or reserved for a host.
 */
import { clearNames } from '../backlog/leftovers.js'
import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import type { AdvanceSchedules, ReportedReply, RunReason, ScheduleAdvance } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { CANCELLED } from '../commands/refusals.js'
import type { OwedReport, PendingRun } from '../records/generated.js'
import {
  change,
  isLate,
  newPending,
  nowOf,
  remove,
  skip,
  withoutReport,
  withPending,
  withReport,
} from './changes.js'
import {
  type HostStep,
  hasHost,
  keptUntilAt,
  nextRuleStep,
  nextStep,
  periodLeftMs,
  type RuleStep,
} from './next-step.js'
import { areReplaced, isRunning, PERIOD_KEY, type ScheduleEntry, timeKeyOf } from './schedules.js'
import { isTakenByOldHost } from './time-keys.js'
import { msSince } from './wall-clock.js'

export function advanceSchedules(lifecycle: ClaimLifecycle, command: AdvanceSchedules): void {
  const { schedules, entryEvents, at } = lifecycle
  schedules.clock.set({ wallMs: command.wallMs, at, doubtMs: command.doubtMs })
  for (const advance of command.schedules) {
    const schedule = schedules.get(advance.name)
    if (schedule === undefined) continue
    entryEvents.noteSchedule(schedule.name)
    if (advance.isAbandoned && keptUntilAt(schedule) <= at) remove(lifecycle, schedule)
    else {
      clearName(lifecycle, schedule.name)
      makeDue(lifecycle, schedule, advance)
      takeSteps(lifecycle, schedule)
    }
  }
}

export function clearName(lifecycle: ClaimLifecycle, name: string): void {
  clearNames(lifecycle, [name])
  lifecycle.grantNewWaiters()
}

/** Takes the steps that need no host. Returns true if the pending run could begin now. */
export function applyRules(lifecycle: ClaimLifecycle, schedule: ScheduleEntry): boolean {
  for (;;) {
    const step = nextRuleStep(lifecycle, schedule, nowOf(lifecycle))
    if (step.kind === 'wait') return step.isReady
    takeRuleStep(lifecycle, schedule, step)
  }
}

export function takeReport(
  lifecycle: ClaimLifecycle,
  schedule: ScheduleEntry,
  { about, reason, dueMs }: OwedReport,
): ReportedReply {
  change(lifecycle, schedule, { reports: withoutReport(schedule, about) })
  return { kind: 'reported', about, reason, dueMs }
}

/** Takes a bounded number of steps. If any are left, the leader proposes the schedule again. */
function takeSteps(lifecycle: ClaimLifecycle, schedule: ScheduleEntry): void {
  for (let count = 0; count < LIMITS.stepsPerScheduleMax; count++) {
    const step = nextStep(lifecycle, schedule, nowOf(lifecycle))
    if (step.kind === 'wait') return
    if ('offer' in step) takeHostStep(lifecycle, schedule, step)
    else takeRuleStep(lifecycle, schedule, step)
  }
}

/**
 * Makes the proposed cron time pending, or skips it. Times up to `lastDueMs` are ignored, so none becomes due
 * twice, whatever a leader proposes.
 */
function makeDue(lifecycle: ClaimLifecycle, schedule: ScheduleEntry, advance: ScheduleAdvance): void {
  const { dueMs, firstMissedMs, lastMissedMs } = advance
  const now = nowOf(lifecycle)
  const times = advance.times.filter((key) => schedule.times.some((time) => timeKeyOf(time) === key))
  const { pending, afterRepeat, lastDueMs, restoredAt } = schedule
  if (dueMs === pending?.dueMs) shareTime(lifecycle, schedule, times)
  if (dueMs <= lastDueMs || dueMs > now.wallMs || times.length === 0) return
  const run = newPending(dueMs, dueMs, times)
  const hasMissed = firstMissedMs > lastDueMs
  const isRestored = restoredAt !== undefined && dueMs <= now.wallMs - (now.at - restoredAt)
  change(lifecycle, schedule, { lastDueMs: dueMs, restoredAt: undefined })
  if (isRestored) return skip(lifecycle, schedule, run, 'restored', hasMissed ? firstMissedMs : 0)
  // A time whose expression no host offers any more must not displace a run that is already waiting.
  if ((pending ?? afterRepeat) !== undefined && areReplaced(schedule, times))
    return skip(lifecycle, schedule, run, 'dropped', hasMissed ? firstMissedMs : 0)
  for (const older of [pending, afterRepeat])
    if (older !== undefined)
      skip(lifecycle, schedule, older, hasHost(schedule, older) ? 'superseded' : 'noHost')
  if (hasMissed) {
    const reason = restoredAt === undefined ? 'missed' : 'restored'
    skip(
      lifecycle,
      schedule,
      newPending(lastMissedMs, lastMissedMs, []),
      reason,
      firstMissedMs < lastMissedMs ? firstMissedMs : 0,
    )
  }
  const isTaken = !lifecycle.rules.oldHosts && isTakenByOldHost(lifecycle.claims, schedule.name, dueMs)
  if (isTaken) skip(lifecycle, schedule, run, 'oldHost')
  else makePending(lifecycle, schedule, run)
}

/**
 * Lets the hosts of these cron expressions run the pending time too. A manual run is left alone, because it
 * needs no matching expression.
 */
function shareTime(lifecycle: ClaimLifecycle, schedule: ScheduleEntry, keys: readonly string[]): void {
  const pending = schedule.pending!
  if (!lifecycle.rules.newExpressionTakesTime || pending.dueMs === 0 || pending.isManual) return
  const known = schedule.times.map(timeKeyOf)
  const times = known.filter((key) => pending.times.includes(key) || keys.includes(key))
  if (keys.length > 0) change(lifecycle, schedule, { pending: { ...pending, times, wasReplaced: false } })
}

function makePending(lifecycle: ClaimLifecycle, schedule: ScheduleEntry, run: PendingRun): void {
  const wasReplaced = lifecycle.rules.remembersReplacedTime && areReplaced(schedule, run.times)
  const pending = { ...run, wasReplaced, awaitsRunUntilAt: endOfWaitForRun(lifecycle, schedule, run.dueMs) }
  change(lifecycle, schedule, { ...withPending(schedule, pending), afterRepeat: undefined })
}

/**
 * Returns the cluster time until which a due time waits for the run in progress, or 0 if it does not wait.
 * After an outage, that run may have ended unreported. Within two TTLs, its host either reports the end or
 * loses its session.
 */
function endOfWaitForRun(lifecycle: ClaimLifecycle, schedule: ScheduleEntry, dueMs: number): number {
  const { rules, claims, sessions, at } = lifecycle
  if (!rules.lateTimeAwaitsRun || !isRunning(schedule) || schedule.queues) return 0
  const { start, claim } = schedule.begun!
  // Cluster time stands still during an outage, so this difference is the outage's length. After an outage,
  // even a time that is not late may come before the host has reconnected.
  const outageMs = msSince(start, nowOf(lifecycle)) - (at - start.at)
  if (!isLate(lifecycle, dueMs) && outageMs <= LIMITS.punctualMsMax) return 0
  return at + 2 * sessions.get(claims.get(claim)!.session)!.ttlMs
}

function takeRuleStep(lifecycle: ClaimLifecycle, schedule: ScheduleEntry, step: RuleStep): void {
  switch (step.kind) {
    case 'skip':
      return skip(lifecycle, schedule, schedule.pending!, step.reason)
    case 'holdUp':
      return holdUp(lifecycle, schedule, step.reason)
    case 'followRepeat':
      return makePending(lifecycle, schedule, schedule.afterRepeat!)
    case 'noteClock':
      return noteClock(lifecycle, schedule)
    case 'beginPeriod': {
      const now = nowOf(lifecycle)
      const sinceMs = Math.max(1, now.wallMs + periodLeftMs(schedule, now))
      return makePending(lifecycle, schedule, newPending(0, sinceMs, [PERIOD_KEY]))
    }
    case 'endReservation':
      change(lifecycle, schedule, { isOpenToAll: true })
      return lifecycle.endWait(lifecycle.claims.get(schedule.reservation!.claim)!, CANCELLED, 'cancelled')
  }
}

function takeHostStep(lifecycle: ClaimLifecycle, schedule: ScheduleEntry, step: HostStep): void {
  const { offer } = step
  const denied = lifecycle.access.rules.check(
    lifecycle.sessions.get(offer.session)!.principal,
    'acquire',
    offer.names,
  )
  if (denied !== undefined) return lifecycle.endWait(offer, denied, 'cancelled')
  if (step.kind === 'report')
    return lifecycle.endWait(offer, takeReport(lifecycle, schedule, step.report), 'cancelled')
  lifecycle.decide(offer, { kind: 'askAgain', claim: offer.id })
  change(lifecycle, schedule, {
    reservation: { claim: offer.id, untilAt: lifecycle.at + LIMITS.reservationMs },
  })
}

/**
 * Records the pending run's new obstacle. Time spent held up does not count toward `LIMITS.runLateMsMax`.
 * Once a host of release 0.10.0 has held up a run, later obstacles do not skip it, because that host may die
 * without running it.
 */
function holdUp(lifecycle: ClaimLifecycle, schedule: ScheduleEntry, obstacle: RunReason): void {
  const { wallMs, at } = nowOf(lifecycle)
  const run = schedule.pending!
  const heldMs = run.obstacle === '' || run.untilMs === 0 ? 0 : Math.max(0, wallMs - run.heldUpSinceMs)
  const waits = run.waits || obstacle === 'oldHost'
  // Delay the report for a periodic run, because a short wait is normal for it.
  const delayMs = run.dueMs === 0 && obstacle !== 'suspended' ? LIMITS.overdueAfterMs : 0
  const isSilent = obstacle === '' || obstacle === 'oldHost' || (run.dueMs === 0 && obstacle === 'atLeast')
  const report = { about: 'heldUp', reason: obstacle, dueMs: run.dueMs, notBeforeAt: at + delayMs } as const
  change(lifecycle, schedule, {
    pending: { ...run, obstacle, waits, heldUpSinceMs: wallMs, untilMs: run.untilMs + heldMs },
    reports: isSilent ? withoutReport(schedule, 'heldUp') : withReport(schedule, report),
  })
}

function noteClock(lifecycle: ClaimLifecycle, schedule: ScheduleEntry): void {
  const isClockReported = !schedule.isClockReported
  const report = {
    about: 'heldUp',
    reason: 'clockSetBack',
    dueMs: schedule.lastDueMs,
    notBeforeAt: 0,
  } as const
  const others = schedule.reports.filter(({ reason }) => reason !== 'clockSetBack')
  change(lifecycle, schedule, {
    isClockReported,
    reports: isClockReported ? withReport(schedule, report) : others,
  })
}
