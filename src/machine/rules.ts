import type { LeftoverRules } from './backlog/leftovers.js'
import type { Command } from './commands/command.js'
import type { ResultRoom } from './names/result-quota.js'
import type { ScheduleRules } from './schedules/context.js'

/**
 * Everything that depends on the feature level, as selected by `rulesAt`. At the newest level, every boolean
 * is true and no command is missing.
 *
 * Never keep a copy of the rules: the level may rise between two commands of an entry, and between a command
 * and its grants.
 */
export interface Rules extends ScheduleRules {
  readonly level: number
  /** The commands that only later levels have, which are refused with `UNSUPPORTED`. */
  readonly missingCommands: ReadonlySet<Command['op']>
  readonly backlogOrder: 'smallestFirst' | 'byArrival'
  readonly leftovers: LeftoverRules
  readonly resultRoom: ResultRoom
  /** A stored result is delivered to all its waiters before it expires. */
  readonly resultReachesAllWaiters: boolean
  /** The waiters of a reconnecting client are not added to a grant queue that is already long. */
  readonly boundsGrantQueue: boolean
  /** A token is the revision of its grant, because clients of etcd use revisions as tokens. */
  readonly tokensAreRevisions: boolean
  /** A user needs no permission and no role to compare and remove its own keys. */
  readonly ownerMayRemoveKey: boolean
  /** Taking over another user's key and keeping its value needs the permission `read`. */
  readonly takeoverNeedsRead: boolean
  /** A key may have a longer TTL than a lease. */
  readonly allowsLongKeyTtls: boolean
  /** Deadlocks are found behind long queues, and only a claim in the cycle is refused. */
  readonly searchesLongQueues: boolean
  /** A large stored reply to `acquireAny` is dropped when its claims have ended. */
  readonly forgetsEndedGrants: boolean
  /** A new cluster can take its first token from the clock. */
  readonly allowsTokensFromClock: boolean
  /** A revocation can name a node of another cluster. */
  readonly revokesOtherClusters: boolean
  /** The machine keeps the record of work that is done once: see `src/machine/once`. */
  readonly recordsWork: boolean
  readonly hasSchedules: boolean
  /**
   * Each user has a limit in the result quota (see `ResultQuota`), and a node that is short of memory can
   * replace a result with `(done)`.
   */
  readonly sharesResultRoom: boolean
  /**
   * A logged renewal removes the session's deadline, and the leader tracks later renewals: see `isSteady`.
   */
  readonly hasSteadySessions: boolean
  readonly recordsWhoSuspends: boolean
  /**
   * True if new `once` work must be refused because its key appears to lack an id, as in `order/undefined`.
   */
  readonly lacksId: (key: string, priority: number) => boolean
}
