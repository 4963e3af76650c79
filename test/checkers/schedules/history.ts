import type { ScheduleState } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { JobDefinition, JobTiming } from './jobs.js'
import type { TimeSpan } from './spans.js'

/** A call of a job's function, as the job itself has noted it. */
export interface NotedRun extends TimeSpan {
  readonly host: string
  readonly token: number
  readonly dueMs: number | undefined
  readonly timing: JobTiming
  end: 'returned' | 'threw' | 'gave up' | 'declared not done' | 'died' | undefined
  /** When its signal was aborted, and whether `atMost` did that. */
  abort: { readonly atMs: number; readonly isOverrun: boolean } | undefined
}

/** The time in which a host had the schedule started. */
export interface NotedOffer extends TimeSpan {
  readonly timing: JobTiming
}

/** A "run now" that the cluster has accepted. */
export interface NotedRequest {
  readonly atMs: number
  readonly askedDueMs: number | undefined
  readonly repliedDueMs: number | undefined
}

/** What an operator has read. */
export interface ScheduleSight {
  readonly atMs: number
  readonly state: ScheduleState
}

/** All that the owners of one job know: what they did, what the job did, and what they saw. Each list is in the order of time. */
export class JobHistory {
  readonly runs: NotedRun[] = []
  readonly offers: NotedOffer[] = []
  readonly requests: NotedRequest[] = []
  readonly pauses: TimeSpan[] = []
  /** Another client has held the name. */
  readonly holds: TimeSpan[] = []
  readonly forgottenAtMs: number[] = []
  readonly errors: { readonly atMs: number; readonly error: Error }[] = []
  readonly sights: ScheduleSight[] = []

  constructor(
    readonly plan: JobDefinition,
    readonly shared: SharedHistory,
  ) {}
}

/** What has happened to all jobs alike. */
export class SharedHistory {
  /** The cluster had no leader. */
  readonly outages: TimeSpan[] = []
  /** Only two nodes ran, and the clock of one was behind. The manual says that the cluster then takes that clock. */
  readonly slowClocks: (TimeSpan & { readonly behindMs: number })[] = []
  /** Each span lasts from the start of a routine deployment to the next episode. */
  readonly deployments: TimeSpan[] = []
  endMs = Number.POSITIVE_INFINITY

  /** All hosts have the same TTL. */
  constructor(readonly ttlMs: number) {}
}
