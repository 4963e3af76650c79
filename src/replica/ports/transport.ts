import type { LogIndex, LogStart, Message, NodeId } from '../../../raft/index.js'
import type { MemberReplyItem, MemberRequestItem } from './member-requests.js'
import type { ProposalBatch } from './proposal-batch.js'

export type PeerItem = { readonly kind: 'raft'; readonly message: Message } | NodeItem

/** The messages between nodes that are not part of Raft. */
export type NodeItem =
  /**
   * Carries commands to the leader. It may be lost or duplicated: the origin resends it, and the state
   * machine recognizes copies.
   */
  | { readonly kind: 'forward'; readonly batch: ProposalBatch }
  | DigestItem
  | DurableIndexItem
  | LowItem
  | PreferenceItem
  | WallClockItem
  | RenewItem
  | RenewedItem
  | MemberRequestItem
  | MemberReplyItem
  | SnapshotItem

/**
 * The digest of all that the sender's state machine has returned up to `index`: see `divergence.ts`. It may
 * be lost.
 */
export interface DigestItem {
  readonly kind: 'digest'
  readonly index: LogIndex
  readonly digest: number
}

/**
 * Reports that the sender has the committed log on disk up to `index`: see `durable-index-gossip.ts`. It may
 * be lost.
 */
export interface DurableIndexItem {
  readonly kind: 'durable_index'
  readonly index: LogIndex
}

/** The sender's wall clock, in ms since 1970: see `voter-clocks.ts`. It may be lost. */
export interface WallClockItem {
  readonly kind: 'wall_clock'
  readonly wallMs: number
}

/**
 * Asks the leader to record renewals of these sessions without logging them: see `src/replica/renewals`. It
 * may be lost.
 */
export interface RenewItem {
  readonly kind: 'renew'
  readonly number: number
  readonly sessions: readonly number[]
}

/** The answer to the `RenewItem` with the same number. It may be lost. */
export interface RenewedItem {
  readonly kind: 'renewed'
  readonly number: number
  /** The read index, or 0 if the leader could not confirm its leadership and nothing was renewed. */
  readonly index: LogIndex
  /** The sessions that the leader has not renewed. */
  readonly refused: readonly number[]
}

export type Resource = 'disk' | 'memory'

/**
 * Reports that the sender is low on a resource. The report is repeated during the shortage, and sent once
 * more when it ends.
 */
export interface LowItem {
  readonly kind: 'low'
  readonly resource: Resource
  readonly freeBytes: number
  readonly reserveBytes: number
}

/** The messages with which nodes choose the best leader: see `preferred-leader.ts`. They may be lost. */
export type PreferenceItem =
  | FitnessItem
  | { readonly kind: 'priority'; readonly priority: number; readonly canLead: boolean }
  /** An operator has made the receiver the leader of this term. */
  | { readonly kind: 'chosen'; readonly term: number }

export interface FitnessItem {
  readonly kind: 'fitness'
  /** The voters to which the sender is connected. */
  readonly reaches: readonly NodeId[]
  /** The sender's usual time for a synced write; undefined before its first write. */
  readonly writeMs: number | undefined
}

/** The messages of a snapshot transfer. Losing one is harmless, because the sender repeats its offer. */
export type SnapshotItem =
  | { readonly kind: 'snapshot_offer'; readonly start: LogStart }
  /** Requests a chunk of the snapshot at `index`. An undefined `sequence` ends the transfer. */
  | { readonly kind: 'snapshot_want'; readonly index: LogIndex; readonly sequence: number | undefined }
  | { readonly kind: 'snapshot_chunk'; readonly index: LogIndex; readonly data: Uint8Array }

/**
 * Sends to peers. Each item is delivered at most once, and in order on one stream; Raft notices lost ones.
 */
export interface Transport {
  /** Never blocks. Drops the item if the peer can't be reached or its buffer is full. */
  send(to: NodeId, item: PeerItem): void
  /** Closes the stream of a peer that has sent something invalid. The peer may reconnect. */
  closeInbound(peer: NodeId, reason: string): void
  /** Returns the peers that are currently connected in both directions. */
  connected(): ReadonlySet<NodeId>
}
