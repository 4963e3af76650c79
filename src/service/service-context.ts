import type { Logger } from 'pino'
import type { Directory } from '../cluster/membership/directory.js'
import type { LeaderRequests } from '../cluster/membership/leader-requests.js'
import type { Clock } from '../platform/clock.js'
import type { WorkQueue } from '../platform/work-queue.js'
import type { Proposals } from '../replica/proposals/proposals.js'
import type { Replica } from '../replica/replica.js'
import type { LateRenewals } from './admission/late-renewals.js'
import type { Attachments } from './attachments/attachments.js'
import type { Reserves } from './reserves/reserves.js'

/** The parts of a node that serve its clients. */
export interface ServiceContext {
  readonly clusterId: string
  readonly nodeId: number
  readonly version: string
  readonly directory: Directory
  readonly leaderRequests: LeaderRequests
  readonly replica: Replica
  readonly proposals: Proposals
  readonly attachments: Attachments
  readonly reserves: Reserves
  readonly clock: Clock
  /** For requests. */
  readonly workQueue: WorkQueue
  /** For replies, refusals, timeouts and hellos. Sessions depend on them, so they do not wait behind the requests of all other connections. */
  readonly replyQueue: WorkQueue
  /** For pages, whose steps take longer: requests do not wait behind them. */
  readonly readQueue: WorkQueue
  /** For watches. One client may have thousands, each of which gets its turn: pages do not wait behind them. */
  readonly watchQueue: WorkQueue
  readonly streamsMax: number
  readonly lateRenewals: LateRenewals
  /** Peers with a live stream. */
  readonly connected: () => ReadonlySet<number>
  /** The founding id of the cluster; 0 if it is not known yet. */
  readonly foundingId: () => number
  /** Why this node is fenced off; '' if it is not. */
  readonly fencedOff: () => string
  readonly logger: Logger
}
