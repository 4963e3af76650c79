import type { Claims } from '../claims/claims.js'
import type { StoredResultReply } from '../commands/command.js'
import type { EntryEvents } from '../entry-events.js'
import type { NameAttributes } from '../names/name-attributes.js'
import type { Claim, NameAttribute } from '../names/queues.js'
import type { PendingRun } from '../records/generated.js'
import type { Sessions } from '../sessions/sessions.js'
import type { ScheduleEntry, Schedules } from './schedules.js'

/** The part of `Rules` that concerns schedules. */
export interface ScheduleRules {
  /** The hour of a repeat, and the minute until it is overdue, count from the moment at which it becomes pending again, and not from its due time. */
  readonly repeatGetsFullHour: boolean
  /** A repeat after a loss waits for `atLeast` from the start of the run, and not from the loss. */
  readonly atLeastCountsFromStart: boolean
  /** A time that comes late waits for the run in progress, whose end may only be unreported. Its reports wait for dead offers to expire. */
  readonly lateTimeAwaitsRun: boolean
  /** The leader can give a pending time to a new expression that also names it. */
  readonly newExpressionTakesTime: boolean
  /** A pending time that was replaced stays so while the schedule has no host at all. */
  readonly remembersReplacedTime: boolean
  /** The offer of a shorter period shortens the current one. */
  readonly shorterPeriodAppliesAtOnce: boolean
  /** The leader says how much its time of day is in doubt, so that the correction of a slow clock starts no run early. */
  readonly keepsClockDoubt: boolean
  /** Times that are skipped in a row for one reason share a line. */
  readonly joinsSkippedTimes: boolean
  /** A repeatable run that its host gives back leaves a line. */
  readonly recordsGivenBackRuns: boolean
  /** "Run now" has the time of a run that has failed, and its reply says which time runs. */
  readonly runNowRepeatsFailedTime: boolean
  /** "Run now" is refused if the run would be skipped because the name is held. */
  readonly runNowNeedsFreeName: boolean
  /** If hosts offer both cron and a period, "run now" goes to a host with cron, because only that one is told the time. */
  readonly runNowPrefersCron: boolean
  /** Nodes refuse a new expression whose two day fields other schedulers combine differently. */
  readonly refusesAmbiguousDays: boolean
  /** Defined while hosts of release 0.10.0 can share a schedule. Otherwise `once` refuses the keys of its times. */
  readonly oldHosts: OldHostRules | undefined
}

/** See `old-levels/old-hosts.ts`. */
export interface OldHostRules {
  useOf(state: ScheduleReading, name: string, run: PendingRun): 'held' | 'taken' | undefined
  isInterrupted(state: ScheduleReading, name: string, run: PendingRun): boolean
  announcedTime(state: ScheduleReading, name: string, wallMs: number): string | undefined
  resultFor(state: Pick<ScheduleReading, 'schedules'>, key: string): StoredResultReply | undefined
  holdBack(context: ScheduleContext, key: string): void
  reviewHeldKeys(context: ScheduleContext, schedule: ScheduleEntry): void
  retire(context: ScheduleContext): void
}

/** What schedules need of `ClaimLifecycle` to decide. */
export interface ScheduleReading {
  readonly rules: ScheduleRules
  readonly claims: Claims
  readonly schedules: Schedules
  isOver(claim: Claim): boolean
}

/** What they need of it to change their records. */
export interface ScheduleContext extends ScheduleReading {
  readonly at: number
  readonly sessions: Sessions
  readonly nameAttributes: NameAttributes
  readonly entryEvents: EntryEvents
  endAttribute(attribute: NameAttribute): void
}
