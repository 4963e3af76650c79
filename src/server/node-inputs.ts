import type { NodeId, RaftConfig } from '../../raft/index.js'
import type { Addresses, ClusterMember } from '../cluster/membership/directory.js'
import type { LeaderPreference } from '../cluster/membership/preferred-leader.js'
import type { PeerTransport } from '../cluster/transport/index.js'
import type { Clock } from '../platform/clock.js'
import type { Logger } from '../platform/log/logger.js'
import type { ApplyBudget } from '../replica/applier.js'
import type { IdentityStore } from '../replica/ports/identity-store.js'
import type { NodeDisk } from '../replica/ports/node-disk.js'
import type { ProposalLimits } from '../replica/proposals/proposals.js'
import type { ServedClients } from '../service/served-clients.js'
import type { DirectoryCheck } from '../storage/node-disk/index.js'
import type { Heap } from './process/heap.js'

/** Which node this is, and how it works. */
export interface NodeSettings {
  readonly clusterId: string
  /** The member that the node runs as: see `member-id.ts`. */
  readonly self: NodeId
  /** The nodes in its configuration file. This one is among them, with `self` as its id. */
  readonly nodes: readonly (Addresses & { readonly id: NodeId })[]
  /** With an empty log, the node waits for a cluster. Otherwise `nodes` are the voters of a new cluster. */
  readonly joins: boolean
  /** See `ClusterStartParts`. */
  readonly beginsClosed?: boolean | undefined
  /** See `NodeConfig`. */
  readonly tokensFromClock?: boolean | undefined
  readonly raft: Omit<RaftConfig, 'id'>
  readonly tickMs: number
  readonly preference?: LeaderPreference | undefined
  /** Bytes of log entries from one checkpoint to the next. */
  readonly checkpointBytes: number
  readonly applyBudget: ApplyBudget
  readonly proposalLimits: ProposalLimits
  /** Replaces `LIMITS.workMax` in a simulation. It decides results, so a server never sets it. */
  readonly workMax?: number
  /** Time for client requests in each turn of the event loop. */
  readonly workBudgetMs: number
  /** See `SessionBudget`. Without it, there is no limit. */
  readonly renewalsPerSecondMax?: number
  /** Prefixes of names that have metrics of their own. */
  readonly metricsPrefixes: readonly string[]
}

/**
 * Everything that differs between a server process, the simulation and tests. `start-node.ts` makes the real ports. A port that is
 * picked from a class has the contract of that class.
 */
export interface NodePorts {
  readonly clock: Clock
  /** The wall clock, in ms since 1970. */
  readonly wallMs: () => number
  /** Replaces `wallMs` for the first token of a new cluster. The test kit takes that from the real time. */
  readonly foundingWallMs?: (() => number) | undefined
  /** Uniform in [0, 1). On a server it must not be predictable. */
  readonly random: () => number
  readonly disk: NodeDisk
  /** The identity is on the same disk as the log. */
  readonly identity: IdentityStore
  readonly directoryCheck: Pick<DirectoryCheck, 'watch'>
  /** Makes a synced write to that disk, which changes nothing. */
  readonly probeDisk: () => Promise<void>
  /** The free space of that disk. */
  readonly freeDiskBytes: () => Promise<number>
  readonly heap: Pick<Heap, 'limitBytes' | 'freeBytes' | 'start' | 'forgetMeasurement' | 'stop'>
  readonly transport: Pick<
    PeerTransport,
    'start' | 'update' | 'send' | 'closeInbound' | 'connected' | 'roundTripsMs' | 'levels' | 'fence' | 'stop'
  >
  /** See `ServiceContext`. */
  readonly selectorsInUse?: (member: ClusterMember) => Promise<readonly string[]>
  /** Connects the node to its clients. Every request enters through the front end, whatever the protocol. */
  readonly createApi: (servedClients: ServedClients) => ClientServing
  readonly logger: Logger
  /** Called after a broken invariant, a failed disk or a diverged state machine. The node serves no more: end its process. */
  readonly onFatal: (error: Error) => void
}

/** Where clients reach a node: its gateway, or a simulated network. */
export interface ClientServing {
  /** Rejects with a `ListenError`. */
  listen(): Promise<void>
  /** Whether there is a leader. */
  setServing(isServing: boolean): void
  /** Sends clients away with STOPPING, and cuts off those that stay. */
  stop(): Promise<void>
}
