import type { Logger } from 'pino'
import type { ClusterMember, Directory } from '../cluster/membership/directory.js'
import type { LeaderRequests } from '../cluster/membership/leader-requests.js'
import type { Clock } from '../platform/clock.js'
import type { WorkQueue } from '../platform/work-queue.js'
import type { Proposals } from '../replica/proposals/proposals.js'
import type { UnloggedRenewals } from '../replica/renewals/unlogged-renewals.js'
import type { Replica } from '../replica/replica.js'
import type { LateRenewals } from './admission/late-renewals.js'
import type { SessionBudget } from './admission/session-budget.js'
import type { Attachments } from './attachments/attachments.js'
import type { Reserves } from './reserves/reserves.js'

export interface ServiceContext {
  readonly clusterId: string
  readonly nodeId: number
  readonly leaderPriority: number | undefined
  readonly version: string
  readonly directory: Directory
  readonly leaderRequests: LeaderRequests
  readonly replica: Replica
  readonly proposals: Proposals
  readonly unloggedRenewals: UnloggedRenewals
  readonly attachments: Attachments
  readonly reserves: Reserves
  readonly clock: Clock
  readonly wallMs: () => number
  /** The queue for watches, and for requests that take something new, such as acquires. */
  readonly workQueue: WorkQueue
  /**
   * The queue for replies, timeouts, renewals and releases. Sessions depend on these, so they must not wait
   * behind other work.
   */
  readonly replyQueue: WorkQueue
  /**
   * The queue for reads. It is separate because a page of results takes a hundred times as long as other
   * requests.
   */
  readonly readQueue: WorkQueue
  readonly streamsMax: number
  readonly lateRenewals: LateRenewals
  readonly sessionBudget: SessionBudget
  /** Returns the peers that are connected in both directions. */
  readonly connected: () => ReadonlySet<number>
  /** The founding id of the cluster; 0 if it is not known yet. */
  readonly foundingId: () => number
  readonly levelProblem: () => string
  /**
   * Resolves with the revocation selectors of the keys and the name that a member uses. The list is empty
   * without TLS, or if the member does not reply.
   */
  readonly selectorsInUse: (member: ClusterMember) => Promise<readonly string[]>
  /** True while this node has an empty data directory, and no permission to found a cluster. */
  readonly isWaiting: () => boolean
  /** Why this node is fenced off; '' if it is not. */
  readonly fencedOff: () => string
  readonly logger: Logger
}
