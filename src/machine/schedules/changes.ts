import type { RunReason } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import type { EndedRun, Moment, OwedReport, PendingRun } from '../records/generated.js'
import type { ScheduleContext } from './context.js'
import { checkRecord, checkTransition } from './invariants.js'
import { isReplaced, isRunning, type ScheduleChanges, type ScheduleEntry, timeKeyOf } from './schedules.js'

/**
 * The reasons for a skip that do not make the schedule overdue: the policy or an operator intended it, or
 * another host took the run.
 */
const INTENDED: ReadonlySet<RunReason> = new Set(['suspended', 'running', 'atLeast', 'oldHost'])

export function nowOf({ schedules, at }: ScheduleContext): Moment {
  return schedules.clock.momentAt(at)
}

export function change(context: ScheduleContext, schedule: ScheduleEntry, changes: ScheduleChanges): void {
  checkTransition(schedule, changes)
  context.schedules.update(schedule, changes)
  checkRecord(schedule)
  context.entryEvents.noteSchedule(schedule.name)
  context.rules.oldHosts?.reviewHeldKeys(context, schedule)
}

export function remove(context: ScheduleContext, schedule: ScheduleEntry): void {
  context.schedules.remove(schedule)
  context.entryEvents.noteSchedule(schedule.name)
  context.rules.oldHosts?.reviewHeldKeys(context, schedule)
}

/** @param dueMs is 0 for a periodic run, which waits without a time limit */
export function newPending(dueMs: number, sinceMs: number, times: readonly string[]): PendingRun {
  return {
    dueMs,
    sinceMs,
    times,
    untilMs: dueMs === 0 ? 0 : dueMs + LIMITS.runLateMsMax,
    waits: dueMs === 0,
    isManual: false,
    isRepeat: false,
    notBeforeAt: 0,
    obstacle: '',
    heldUpSinceMs: 0,
    awaitsAtLeast: false,
    wasReplaced: false,
    awaitsRunUntilAt: 0,
  }
}

export function withPending({ owedSinceMs }: ScheduleEntry, pending: PendingRun): ScheduleChanges {
  return { pending, owedSinceMs: owedSinceMs || pending.sinceMs }
}

export function withRun({ runs }: Pick<ScheduleEntry, 'runs'>, run: EndedRun): readonly EndedRun[] {
  return [...runs, run].slice(-LIMITS.runsKeptMax)
}

export function withReport(
  schedule: Pick<ScheduleEntry, 'reports'>,
  report: OwedReport,
): readonly OwedReport[] {
  return [...withoutReport(schedule, report.about), report]
}

export function withoutReport(
  { reports }: Pick<ScheduleEntry, 'reports'>,
  about: OwedReport['about'],
): readonly OwedReport[] {
  return reports.filter((each) => each.about !== about)
}

export function skippedRun(
  { dueMs, isManual }: Pick<PendingRun, 'dueMs' | 'isManual'>,
  reason: RunReason,
  endMs: number,
): EndedRun {
  return {
    outcome: 'skipped',
    reason,
    dueMs,
    firstDueMs: 0,
    isManual,
    run: 0,
    token: 0,
    host: '',
    user: '',
    startMs: 0,
    endMs,
    message: '',
    exitCode: undefined,
  }
}

/** True if more than `LIMITS.punctualMsMax` has passed since `dueMs`, as after an outage or a stall. */
export function isLate(context: ScheduleContext, dueMs: number): boolean {
  return context.rules.lateTimeAwaitsRun && dueMs > 0 && nowOf(context).wallMs - dueMs > LIMITS.punctualMsMax
}

/**
 * Adds a skipped time to the history, merging it into the last line if possible, so that a long pause does
 * not displace the real runs.
 */
function withSkipped(
  { rules }: ScheduleContext,
  schedule: ScheduleEntry,
  line: EndedRun,
): readonly EndedRun[] {
  const before = schedule.runs.at(-1)
  if (!rules.joinsSkippedTimes || before === undefined || !follows(schedule, before, line))
    return withRun(schedule, line)
  return schedule.runs.with(-1, { ...line, firstDueMs: before.firstDueMs || before.dueMs })
}

/**
 * True if two history lines can be merged: both were skipped for the same reason, and no time between them
 * runs or may still run.
 */
function follows(schedule: ScheduleEntry, before: EndedRun, line: EndedRun): boolean {
  if (before.outcome !== 'skipped' || before.reason !== line.reason || before.isManual || line.isManual)
    return false
  if (before.dueMs === 0 || before.dueMs >= (line.firstDueMs || line.dueMs)) return false
  const running = isRunning(schedule) ? schedule.begun : undefined
  if (running !== undefined && running.start.wallMs > before.endMs) return false
  const open = [schedule.pending, schedule.afterRepeat, running?.pending]
  return !open.some((run) => run !== undefined && before.dueMs < run.dueMs && run.dueMs < line.dueMs)
}

/**
 * True if the run is skipped right after an outage. A time that has waited for the run in progress does not
 * count, because the outage is then long over.
 */
function followsOutage(
  context: ScheduleContext,
  { lastDueMs }: ScheduleEntry,
  run: PendingRun,
  reason: RunReason,
): boolean {
  if (reason === 'missed' || reason === 'late') return true
  return run.dueMs > 0 && !run.isManual && run.awaitsRunUntilAt === 0 && isLate(context, lastDueMs)
}

/**
 * Returns a cluster time by which the offers of dead hosts have expired. After an outage, an earlier report
 * could go to a dead host and be lost.
 */
function afterDeadOffers(context: ScheduleContext, { offers }: ScheduleEntry): number {
  let ttlMs = 0
  for (const claims of offers.values())
    for (const claim of claims)
      if (!context.isOver(claim)) ttlMs = Math.max(ttlMs, context.sessions.get(claim.session)!.ttlMs)
  return context.at + 2 * ttlMs
}

/**
 * Records that a run will not begin. If the hosts have switched to other cron expressions, the run's own are
 * removed, and nothing is reported.
 * @param firstDueMs is given if the history line also covers earlier times
 */
export function skip(
  context: ScheduleContext,
  schedule: ScheduleEntry,
  run: PendingRun,
  cause: RunReason,
  firstDueMs = 0,
): void {
  const isDropped = cause !== 'oldHost' && isReplaced(schedule, run)
  const reason = isDropped ? 'dropped' : cause
  const isPending = run === schedule.pending
  const others = isPending ? withoutReport(schedule, 'heldUp') : schedule.reports
  const notBeforeAt = followsOutage(context, schedule, run, reason) ? afterDeadOffers(context, schedule) : 0
  const isInterrupted =
    reason === 'oldHost' && context.rules.oldHosts?.isInterrupted(context, schedule.name, run)
  const isSilent = isDropped || (reason === 'oldHost' && !isInterrupted)
  const about = isInterrupted ? 'interrupted' : 'skipped'
  const report = { about, reason, dueMs: run.dueMs, notBeforeAt } as const
  const isSettled = INTENDED.has(reason) || (isDropped && schedule.owedSinceMs === run.sinceMs)
  if (reason === 'held' || reason === 'running') context.entryEvents.noteRefusal([schedule.name])
  change(context, schedule, {
    pending: isPending ? undefined : schedule.pending,
    afterRepeat: run === schedule.afterRepeat ? undefined : schedule.afterRepeat,
    runs: withSkipped(context, schedule, { ...skippedRun(run, reason, nowOf(context).wallMs), firstDueMs }),
    reports: isSilent ? others : withReport({ reports: others }, report),
    owedSinceMs: isSettled ? 0 : schedule.owedSinceMs,
    times: isDropped ? schedule.times.filter((time) => !run.times.includes(timeKeyOf(time))) : schedule.times,
  })
}
