/** Updates a schedule when one of its claims leaves, and when a host reports how its run has ended. */
import type { Finish, RunReason } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import type { EndReason } from '../names/name-change.js'
import type { Claim } from '../names/queues.js'
import type { BegunRun, EndedRun, PendingRun } from '../records/generated.js'
import {
  change,
  nowOf,
  skip,
  skippedRun,
  withoutReport,
  withPending,
  withReport,
  withRun,
} from './changes.js'
import type { ScheduleContext } from './context.js'
import { shortened, shortestOfferedMs } from './periods.js'
import type { ScheduleChanges, ScheduleEntry } from './schedules.js'
import { msSince } from './wall-clock.js'

type RunResult = Pick<EndedRun, 'outcome' | 'message' | 'exitCode'>

interface RepeatWait extends Pick<PendingRun, 'notBeforeAt' | 'awaitsAtLeast'> {
  readonly ms: number
}

const NO_WAIT: RepeatWait = { ms: 0, notBeforeAt: 0, awaitsAtLeast: false }

export const INTERRUPTED: RunResult = { outcome: 'interrupted', message: '', exitCode: undefined }

interface RunContext extends ScheduleContext {
  leave(claim: Claim, reason: EndReason): void
  removeIfEnded(claim: Claim | undefined): void
  startCooldowns(claim: Claim, untilAt: number, isOfRun: boolean): void
}

export function onOfferLeft(context: ScheduleContext, claim: Claim): void {
  const schedule = context.schedules.get(claim.names[0]!)!
  context.schedules.removeOffer(claim)
  const reservation = schedule.reservation?.claim === claim.id ? undefined : schedule.reservation
  change(context, schedule, { reservation, activeAt: context.at })
}

/**
 * Handles the end of a run's claim, which may come without an outcome. If the acquire was cancelled, the
 * client never had the token, so the run is undone.
 */
export function onRunLeft(context: RunContext, claim: Claim, endReason: EndReason): void {
  const schedule = context.schedules.get(claim.names[0]!)!
  const { begun } = schedule
  if (begun?.claim !== claim.id) return
  if (endReason === 'cancelled') return undo(context, schedule)
  const reason = endReason === 'forced' || endReason === 'released' ? endReason : 'lost'
  // A host that was cut off gets one TTL to report how its run ended.
  const graceMs = reason === 'lost' ? context.sessions.get(claim.session)!.ttlMs : 0
  const isRepeated = begun.repeatable && reason !== 'forced' && letsRepeatPass(schedule.pending)
  const report = {
    about: 'interrupted',
    reason,
    dueMs: begun.pending?.dueMs ?? 0,
    notBeforeAt: context.at + graceMs,
  } as const
  change(context, schedule, {
    ...ended(context, schedule, INTERRUPTED, reason),
    reports: begun.pending === undefined ? schedule.reports : withReport(schedule, report),
    ...(isRepeated && repeated(context, schedule, begun, waitBeforeRepeat(context, schedule, graceMs))),
  })
  if (!begun.repeatable && reason !== 'forced') coolDownForPeriod(context, schedule, claim)
}

/** Puts the name in cooldown for the rest of the period, to keep ordinary claims out. */
function coolDownForPeriod(context: RunContext, { begun, period }: ScheduleEntry, claim: Claim): void {
  if (period === undefined || begun!.everyMs === 0) return
  context.startCooldowns(claim, context.at + period.lengthMs - msSince(period.start, nowOf(context)), true)
}

/**
 * Records the outcome of a scheduled run, and returns whether it was accepted. Returns undefined if the name
 * has no run with this id.
 */
export function finishRun(context: RunContext, command: Finish): boolean | undefined {
  const schedule = context.schedules.get(command.name)
  if (schedule === undefined) return undefined
  const runningClaim = (): Claim | undefined =>
    schedule.begun?.run === command.run ? context.claims.get(schedule.begun.claim) : undefined
  context.removeIfEnded(runningClaim())
  const claim = runningClaim()
  const result = resultOf(command)
  if (claim === undefined) return finishLate(context, schedule, command.run, result)
  if (result === undefined) {
    const line = givenBack(context, schedule, { ...lineOf(schedule.begun!), endMs: nowOf(context).wallMs })
    if (line !== undefined) change(context, schedule, { runs: withRun(schedule, line) })
    context.leave(claim, 'cancelled')
  } else {
    change(context, schedule, ended(context, schedule, result, ''))
    context.leave(claim, 'released')
    coolDownForPeriod(context, schedule, claim)
  }
  return true
}

/**
 * Returns the history line for a repeatable run that its host reports as not done, because part of the work
 * may have happened. This is routine when hosts restart, so it does not count as a failure.
 */
function givenBack(
  { rules }: ScheduleContext,
  { begun }: ScheduleEntry,
  line: EndedRun,
): EndedRun | undefined {
  if (!rules.recordsGivenBackRuns || !begun!.repeatable) return undefined
  return { ...line, ...INTERRUPTED, reason: 'givenBack', run: 0 }
}

function finishLate(
  context: ScheduleContext,
  schedule: ScheduleEntry,
  run: number,
  result: RunResult | undefined,
): boolean | undefined {
  const line = schedule.runs.findLast((each) => each.run === run)
  if (line === undefined) return undefined
  if (line.outcome !== 'interrupted') return line.outcome === result?.outcome
  const isNewest = line === schedule.runs.findLast(isOutcome)
  const isLastBegun = schedule.begun?.run === run
  if (result === undefined && (!isLastBegun || line.reason === 'forced')) return false
  const corrected = result ? { ...line, ...result, reason: '' as const } : givenBack(context, schedule, line)
  const runs = schedule.runs.flatMap((each) => (each === line ? (corrected ?? []) : each))
  const isRepeatPending = isLastBegun && schedule.pending?.isRepeat === true
  const lastOutcome = runs.findLast(isOutcome)?.outcome ?? 'succeeded'
  const changes: ScheduleChanges = {
    runs,
    hasFailed: isNewest ? lastOutcome !== 'succeeded' : schedule.hasFailed,
    reports: isNewest ? withoutReport(schedule, 'interrupted') : schedule.reports,
    lastSuccessMs:
      result?.outcome === 'succeeded' ? Math.max(schedule.lastSuccessMs, line.endMs) : schedule.lastSuccessMs,
    ...(isRepeatPending && { pending: undefined, owedSinceMs: 0 }),
  }
  if (result === undefined) undo(context, schedule, changes)
  else change(context, schedule, changes)
  return true
}

function isOutcome({ outcome, reason }: EndedRun): boolean {
  return outcome !== 'skipped' && reason !== 'givenBack'
}

/** Makes a run that had no effect pending again, unless a newer time supersedes it. */
function undo(context: ScheduleContext, schedule: ScheduleEntry, changes: ScheduleChanges = {}): void {
  const begun = schedule.begun!
  const isRepeated = 'pending' in changes || letsRepeatPass(schedule.pending)
  change(context, schedule, {
    ...changes,
    begun: undefined,
    activeAt: context.at,
    ...(isRepeated && repeated(context, schedule, begun, NO_WAIT)),
  })
  if (!isRepeated && begun.pending !== undefined)
    skip(context, schedule, { ...begun.pending, times: [] }, 'superseded')
}

/**
 * True if the last run may be repeated. A newer pending time takes precedence, unless it was only waiting for
 * that run to end.
 */
function letsRepeatPass(pending: PendingRun | undefined): boolean {
  return pending === undefined || pending.awaitsRunUntilAt > 0
}

/**
 * Returns how long a repeat must wait. A lost host may still be working, so its repeat also waits for
 * `atLeast`. `graceMs` is 0 unless the host was lost.
 */
function waitBeforeRepeat(
  context: ScheduleContext,
  { atLeastMs, begun }: ScheduleEntry,
  graceMs: number,
): RepeatWait {
  const { rules, at } = context
  if (graceMs === 0) return { ...NO_WAIT, notBeforeAt: at }
  const passedMs = rules.atLeastCountsFromStart ? msSince(begun!.start, nowOf(context)) : 0
  const ms = Math.max(graceMs, atLeastMs - passedMs)
  const awaitsAtLeast = rules.atLeastCountsFromStart
  return { ms, notBeforeAt: at + (awaitsAtLeast ? graceMs : ms), awaitsAtLeast }
}

/**
 * Returns the changes that make a run pending again. The wait before the repeat does not count toward
 * `LIMITS.runLateMsMax`.
 */
function repeated(
  context: ScheduleContext,
  schedule: ScheduleEntry,
  { pending }: BegunRun,
  { ms, ...wait }: RepeatWait,
): ScheduleChanges {
  if (pending === undefined) return {}
  const { wallMs } = nowOf(context)
  const { sinceMs, untilMs } = context.rules.repeatGetsFullHour
    ? { sinceMs: wallMs, untilMs: wallMs + LIMITS.runLateMsMax }
    : pending
  return {
    ...withPending(schedule, {
      ...pending,
      ...wait,
      isRepeat: true,
      sinceMs,
      untilMs: pending.untilMs && untilMs + ms,
      awaitsRunUntilAt: 0,
      wasReplaced: false,
    }),
    afterRepeat: schedule.pending?.awaitsRunUntilAt ? schedule.pending : schedule.afterRepeat,
  }
}

/**
 * Returns the changes for the end of the run in progress. If the run outlasted its period and the schedule
 * does not queue, the next run waits for the next multiple of the period.
 */
export function ended(
  context: ScheduleContext,
  schedule: ScheduleEntry,
  result: RunResult,
  reason: RunReason,
): ScheduleChanges {
  const now = nowOf(context)
  const begun = schedule.begun!
  const { start, everyMs } = begun
  const tookMs = msSince(start, now)
  const endMs = start.wallMs + tookMs
  const hasOutlasted = everyMs > 0 && tookMs >= everyMs && !schedule.queues
  const runs = hasOutlasted
    ? withRun(schedule, skippedRun({ dueMs: 0, isManual: false }, 'running', endMs))
    : schedule.runs
  const period = hasOutlasted
    ? { start, lengthMs: everyMs * (Math.floor(tookMs / everyMs) + 1) }
    : schedule.period
  return {
    begun: { ...begun, claim: 0 },
    runs: withRun({ runs }, { ...lineOf(begun), ...result, reason, endMs }),
    period: shortened(context, schedule, period, shortestOfferedMs(schedule)),
    hasFailed: result.outcome !== 'succeeded',
    lastSuccessMs: result.outcome === 'succeeded' ? endMs : schedule.lastSuccessMs,
    activeAt: now.at,
  }
}

export function lineOf({ pending, run, token, host, user, start }: BegunRun): EndedRun {
  return {
    ...skippedRun(pending ?? { dueMs: 0, isManual: false }, '', 0),
    run,
    token,
    host,
    user,
    startMs: start.wallMs,
  }
}

function resultOf({ result, failed, exitCode }: Finish): RunResult | undefined {
  if (result === undefined) return undefined
  // `join` copies the characters. A slice would keep the whole text in memory.
  const message = [...result.slice(0, 2 * LIMITS.runMessageLengthMax)]
    .slice(0, LIMITS.runMessageLengthMax)
    .join('')
  return { outcome: failed ? 'failed' : 'succeeded', message, exitCode }
}
