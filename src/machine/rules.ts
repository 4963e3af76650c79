import type { LeftoverRules } from './backlog/leftovers.js'
import type { Command } from './commands/command.js'
import type { ResultRoom } from './names/result-quota.js'
import type { ScheduleRules } from './schedules/context.js'

/**
 * All that depends on the feature level: `rulesAt` selects it. In today's algorithm each boolean is true, and no command is missing.
 *
 * The level may rise between two commands of an entry, and between a command and its grants. So nothing keeps a copy of the rules.
 */
export interface Rules extends ScheduleRules {
  readonly level: number
  /** The commands that only later levels have. They are refused with `UNSUPPORTED`. */
  readonly missingCommands: ReadonlySet<Command['op']>
  readonly backlogOrder: 'smallestFirst' | 'byArrival'
  readonly leftovers: LeftoverRules
  readonly resultRoom: ResultRoom
  /** A stored result that is due first goes to all who have waited for it. */
  readonly resultReachesAllWaiters: boolean
  /** The waiters of a client that connects again are not added to a grant queue that is already long. */
  readonly boundsGrantQueue: boolean
  /** A token is the revision of its grant, because clients of etcd use revisions as tokens. */
  readonly tokensAreRevisions: boolean
  /** A user needs no permission and no role to compare and remove its own keys. */
  readonly ownerMayRemoveKey: boolean
  /** Taking over the key of another user with its value needs the permission `read`. */
  readonly takeoverNeedsRead: boolean
  /** A key may have a longer TTL than a lease. */
  readonly allowsLongKeyTtls: boolean
  /** Deadlocks are found behind long queues, and only a claim in the cycle is refused. */
  readonly searchesLongQueues: boolean
  /** A large reply to `acquireAny` is forgotten with its claims. */
  readonly forgetsEndedGrants: boolean
  /** A new cluster can take its first token from the clock. */
  readonly allowsTokensFromClock: boolean
  /** A revocation can name a node of another cluster. */
  readonly revokesOtherClusters: boolean
  /** The machine keeps the record of work that is done once: see `src/machine/once`. */
  readonly recordsWork: boolean
  /** The machine has schedules: see `src/machine/schedules`. */
  readonly hasSchedules: boolean
  /** Each user has a limit in the quota of results: see `ResultQuota`. A node can have a result dropped. */
  readonly sharesResultRoom: boolean
  /** A logged renewal makes a session steady: see `sessions/renewals.ts`. */
  readonly hasSteadySessions: boolean
  /** A suspension says who has made it. */
  readonly recordsWhoSuspends: boolean
  /** True if new work is refused because its key has no id. */
  readonly lacksId: (key: string, priority: number) => boolean
}
