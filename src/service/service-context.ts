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

/** The parts of a node that serve its clients. */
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
  /** The time of day by the clock of this node. */
  readonly wallMs: () => number
  /** Requests that take, and watches, take turns here. */
  readonly workQueue: WorkQueue
  /** Sessions depend on replies, timeouts and the requests that keep, so those do not wait behind other work. */
  readonly replyQueue: WorkQueue
  /** A page takes a hundred times as long as a request, so requests do not take turns with reads. */
  readonly readQueue: WorkQueue
  readonly streamsMax: number
  readonly lateRenewals: LateRenewals
  readonly sessionBudget: SessionBudget
  /** Peers with a live stream. */
  readonly connected: () => ReadonlySet<number>
  /** The founding id of the cluster; 0 if it is not known yet. */
  readonly foundingId: () => number
  /** Says which members keep the feature level from rising. */
  readonly levelProblem: () => string
  /** The selectors of the keys and the name that a member needs now. The list is empty without TLS, or if it does not reply. */
  readonly selectorsInUse: (member: ClusterMember) => Promise<readonly string[]>
  /** True while this node has an empty data directory, and no permission to found a cluster. */
  readonly isWaiting: () => boolean
  /** Why this node is fenced off; '' if it is not. */
  readonly fencedOff: () => string
  readonly logger: Logger
}
