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

export interface NodeSettings {
  readonly clusterId: string
  /** The member id under which the node runs: see `member-id.ts`. */
  readonly self: NodeId
  /** The nodes in the configuration file, including this one with `self` as its id. */
  readonly nodes: readonly (Addresses & { readonly id: NodeId })[]
  /**
   * Decides what a node with an empty log does: if true, it waits to join a cluster; otherwise it founds one
   * with `nodes` as voters.
   */
  readonly joins: boolean
  /** If true, a new cluster begins with access control. */
  readonly beginsClosed?: boolean | undefined
  /** If true, a new cluster takes its first token from the clock. */
  readonly tokensFromClock?: boolean | undefined
  readonly raft: Omit<RaftConfig, 'id'>
  readonly tickMs: number
  readonly preference?: LeaderPreference | undefined
  /** The bytes by which the log grows between two checkpoints. */
  readonly checkpointBytes: number
  readonly applyBudget: ApplyBudget
  readonly proposalLimits: ProposalLimits
  /**
   * Overrides `LIMITS.workMax` in simulations. It affects the state machine's results, so a server never sets
   * it.
   */
  readonly workMax?: number
  /** The time that each queue of client work may take per turn of the event loop. */
  readonly workBudgetMs: number
  /** The most renewals per second that all sessions together may need, or undefined for no limit. */
  readonly renewalsPerSecondMax?: number
  /** Names with these prefixes get separate metrics. */
  readonly metricsPrefixes: readonly string[]
}

/**
 * Everything that differs between a server process, the simulation and tests. `start-node.ts` creates the
 * real implementations. A stand-in for a class must keep that class's contract.
 */
export interface NodePorts {
  readonly clock: Clock
  /** The wall clock, in ms since 1970. */
  readonly wallMs: () => number
  /** Overrides `wallMs` for the first token of a new cluster. The test kit uses the real time here. */
  readonly foundingWallMs?: (() => number) | undefined
  /** Returns a uniform random number in [0, 1). On a server it must be unpredictable. */
  readonly random: () => number
  readonly disk: NodeDisk
  readonly identity: IdentityStore
  readonly directoryCheck: Pick<DirectoryCheck, 'watch'>
  /** Makes a synced write that changes nothing, to measure the disk's speed. */
  readonly probeDisk: () => Promise<void>
  readonly freeDiskBytes: () => Promise<number>
  readonly heap: Pick<Heap, 'limitBytes' | 'freeBytes' | 'start' | 'forgetMeasurement' | 'stop'>
  readonly transport: Pick<
    PeerTransport,
    'start' | 'update' | 'send' | 'closeInbound' | 'connected' | 'roundTripsMs' | 'levels' | 'fence' | 'stop'
  >
  /** Finds out which certificates a member uses: see `ServiceContext`. */
  readonly selectorsInUse?: (member: ClusterMember) => Promise<readonly string[]>
  /** Connects the node to its clients. Requests of all protocols enter through `servedClients`. */
  readonly createApi: (servedClients: ServedClients) => ClientServing
  readonly logger: Logger
  /**
   * Called after a fatal error, such as a broken invariant, a failed disk or a diverged state machine. The
   * node has stopped serving.
   */
  readonly onFatal: (error: Error) => void
}

/** Where clients reach a node: its gateway, or a simulated network. */
export interface ClientServing {
  /** Rejects with a `ListenError`. */
  listen(): Promise<void>
  /** Reports to health checks whether there is a leader. */
  setServing(isServing: boolean): void
  /** Tells clients to leave with STOPPING, and disconnects those that stay. */
  stop(): Promise<void>
}
