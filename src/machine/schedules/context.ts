import type { Claims } from '../claims/claims.js'
import type { StoredResultReply } from '../commands/command.js'
import type { EntryEvents } from '../entry-events.js'
import type { NameAttributes } from '../names/name-attributes.js'
import type { Claim, NameAttribute } from '../names/queues.js'
import type { PendingRun } from '../records/generated.js'
import type { Sessions } from '../sessions/sessions.js'
import type { ScheduleEntry, Schedules } from './schedules.js'

export interface ScheduleRules {
  /**
   * A repeated run counts as late or overdue from the moment at which it becomes pending again, and not from
   * its due time.
   */
  readonly repeatGetsFullHour: boolean
  /** After a loss, a repeat waits for `atLeast` from the start of the lost run, and not from the loss. */
  readonly atLeastCountsFromStart: boolean
  /**
   * After an outage, a due time waits for the run in progress, which may have ended unreported. Reports also
   * wait until the offers of dead hosts have expired.
   */
  readonly lateTimeAwaitsRun: boolean
  /** The leader can give a pending time to a new cron expression that also matches it. */
  readonly newExpressionTakesTime: boolean
  /**
   * A pending time whose cron expression the hosts have replaced stays obsolete even while the schedule has
   * no hosts.
   */
  readonly remembersReplacedTime: boolean
  /** An offer with a shorter period shortens the current period. */
  readonly shorterPeriodAppliesAtOnce: boolean
  /**
   * The leader logs an error bound with its wall-clock time, so that correcting a slow clock does not start a
   * run early.
   */
  readonly keepsClockDoubt: boolean
  /** Consecutive times that are skipped for the same reason share one line in the history. */
  readonly joinsSkippedTimes: boolean
  /** A repeatable run that its host reports as not done leaves a line in the history. */
  readonly recordsGivenBackRuns: boolean
  /** "Run now" repeats the due time of a failed run, and its reply says which time will run. */
  readonly runNowRepeatsFailedTime: boolean
  /** "Run now" is refused if the run would be skipped because the name is held. */
  readonly runNowNeedsFreeName: boolean
  /**
   * If hosts offer both cron and a period, "run now" goes to a cron host, because only those are told the due
   * time.
   */
  readonly runNowPrefersCron: boolean
  /**
   * Nodes refuse a new cron expression if other schedulers combine its day of the month and day of the week
   * differently.
   */
  readonly refusesAmbiguousDays: boolean
  /**
   * The rules for sharing a schedule with hosts of release 0.10.0. If undefined, `once` refuses those hosts'
   * `NAME@TIME` keys.
   */
  readonly oldHosts: OldHostRules | undefined
}

/** The rules for hosts of release 0.10.0: see `old-levels/old-hosts.ts`. */
export interface OldHostRules {
  useOf(state: ScheduleReading, name: string, run: PendingRun): 'held' | 'taken' | undefined
  isInterrupted(state: ScheduleReading, name: string, run: PendingRun): boolean
  announcedTime(state: ScheduleReading, name: string, wallMs: number): string | undefined
  resultFor(state: Pick<ScheduleReading, 'schedules'>, key: string): StoredResultReply | undefined
  holdBack(context: ScheduleContext, key: string): void
  reviewHeldKeys(context: ScheduleContext, schedule: ScheduleEntry): void
  retire(context: ScheduleContext): void
}

/** The part of `ClaimLifecycle` that schedules read to decide their next step. */
export interface ScheduleReading {
  readonly rules: ScheduleRules
  readonly claims: Claims
  readonly schedules: Schedules
  isOver(claim: Claim): boolean
}

export interface ScheduleContext extends ScheduleReading {
  readonly at: number
  readonly sessions: Sessions
  readonly nameAttributes: NameAttributes
  readonly entryEvents: EntryEvents
  endAttribute(attribute: NameAttribute): void
}
