import type { LogIndex, LogStart, Message, NodeId } from '../../../raft/index.js'
import type { MemberReplyItem, MemberRequestItem } from './member-requests.js'
import type { ProposalBatch } from './proposal-batch.js'

export type PeerItem = { readonly kind: 'raft'; readonly message: Message } | NodeItem

/** What nodes say to one another beyond Raft. */
export type NodeItem =
  /** Commands for the leader's log. May be lost or duplicated: the origin repeats them, and the machine recognises repetitions. */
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

/** The digest of everything that the sender's machine has returned up to this entry: see `divergence.ts`. May be lost. */
export interface DigestItem {
  readonly kind: 'digest'
  readonly index: LogIndex
  /** A whole number. */
  readonly digest: number
}

/** The sender has the committed log on disk up to this entry: see `durable-index-gossip.ts`. May be lost. */
export interface DurableIndexItem {
  readonly kind: 'durable_index'
  readonly index: LogIndex
}

/** What the clock of the sender shows, in ms since 1970: see `voter-clocks.ts`. May be lost. */
export interface WallClockItem {
  readonly kind: 'wall_clock'
  readonly wallMs: number
}

/** The sender asks the leader to note the renewals of these steady sessions: see `src/replica/renewals`. May be lost. */
export interface RenewItem {
  readonly kind: 'renew'
  readonly number: number
  readonly sessions: readonly number[]
}

/** The answer to the request with this number. May be lost. */
export interface RenewedItem {
  readonly kind: 'renewed'
  readonly number: number
  /** The read index. It is 0 if the leader could not confirm its leadership, and has then renewed nothing. */
  readonly index: LogIndex
  /** The sessions that it has not renewed. */
  readonly refused: readonly number[]
}

export type Resource = 'disk' | 'memory'

/** The sender has less of the resource than its reserve, or little more. Repeated as long as that is the case, and once when it has room again. */
export interface LowItem {
  readonly kind: 'low'
  readonly resource: Resource
  readonly freeBytes: number
  readonly reserveBytes: number
}

/** See `preferred-leader.ts`. May be lost. */
export type PreferenceItem =
  | FitnessItem
  | { readonly kind: 'priority'; readonly priority: number; readonly canLead: boolean }
  /** An operator has made the receiver the leader of this term. */
  | { readonly kind: 'chosen'; readonly term: number }

/** How well the sender could lead. */
export interface FitnessItem {
  readonly kind: 'fitness'
  /** The voters to which it is connected. */
  readonly reaches: readonly NodeId[]
  /** Its usual time for a synced write; undefined before the first. */
  readonly writeMs: number | undefined
}

/** The transfer of a checkpoint to a peer. Each item may be lost: the sender repeats its offer. */
export type SnapshotItem =
  | { readonly kind: 'snapshot_offer'; readonly start: LogStart }
  /** The receiver needs this chunk of the snapshot of `index` next; undefined: no further one. */
  | { readonly kind: 'snapshot_want'; readonly index: LogIndex; readonly sequence: number | undefined }
  | { readonly kind: 'snapshot_chunk'; readonly index: LogIndex; readonly data: Uint8Array }

/** Sends to peers. Each item is delivered at most once, and in order on one stream; Raft notices lost ones. */
export interface Transport {
  /** Never blocks. Drops the item if the peer can't be reached or its buffer is full. */
  send(to: NodeId, item: PeerItem): void
  /** Ends the stream of a peer that has sent something wrong. The peer may open another. */
  closeInbound(peer: NodeId, reason: string): void
  /** The peers with which items can be exchanged at this moment, in both directions. */
  connected(): ReadonlySet<NodeId>
}
