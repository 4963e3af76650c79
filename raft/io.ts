import type { Message } from './message.js'
import type {
  Configuration,
  Entry,
  HardState,
  LogIndex,
  LogStart,
  MemberSet,
  NodeId,
  Role,
  Term,
} from './types.js'

/** An event that a node handles in a step. */
export type Input =
  /**
   * One tick of the local clock has passed. After a stall, the driver reports the skipped ticks as `missed`
   * instead of replaying them, so that no timeout fires before it has read its sockets. Missed ticks only
   * bring the next heartbeat forward.
   */
  | { readonly kind: 'tick'; readonly missed?: number }
  | { readonly kind: 'message'; readonly from: NodeId; readonly message: Message }
  | LeaderRequest
  /**
   * Requests a read index (§6.4). It is answered exactly once, under the same id, in the `reads` of this or a
   * later step.
   */
  | { readonly kind: 'read_index'; readonly id: number }
  /** The write with this id, and every write before it, is on disk. */
  | { readonly kind: 'written'; readonly write: number }
  /** The connection to this peer broke. This hint may start a pre-vote early; safety never depends on it. */
  | { readonly kind: 'disconnected'; readonly peer: NodeId }
  /**
   * Drops the entries up to `index`. They must have been reported as committed, and a durable checkpoint must
   * cover them.
   */
  | { readonly kind: 'compact'; readonly index: LogIndex }
  /**
   * A peer's checkpoint has replaced this node's log and checkpoint on disk. This input must come first in
   * its step, with no step or write since `canRestore(start)` returned true.
   */
  | { readonly kind: 'restored'; readonly start: LogStart }
  /** The transfer of a snapshot to this peer has ended, whether or not the snapshot arrived. */
  | { readonly kind: 'snapshot_ended'; readonly peer: NodeId }

/** A request that only a leader can carry out. If it has no effect, `Output.ignored` says why. */
export type LeaderRequest =
  /** Appends one entry. */
  | { readonly kind: 'propose'; readonly payload: Uint8Array }
  /**
   * Changes the members. A change of voters takes two entries (§4.3), both with this payload; a change of
   * learners alone takes one entry. The change is complete when `status` shows the target as committed.
   */
  | { readonly kind: 'reconfigure'; readonly target: MemberSet; readonly payload: Uint8Array }
  /**
   * Transfers leadership to this voter (§3.10). The transfer ends when this node stops leading, or reports
   * the request as ignored.
   */
  | { readonly kind: 'transfer'; readonly to: NodeId }

/** A request without effect. It may succeed later, or on another node. */
export interface IgnoredRequest {
  /** The same object that was passed to `step`. For a failed transfer, that may have been an earlier step. */
  readonly request: LeaderRequest
  readonly reason: IgnoredReason
}

export type IgnoredReason =
  | 'not_leader'
  /** The no-op of this leader is not committed yet. */
  | 'not_serving'
  /**
   * A transfer is in progress: the leader accepts no proposals, no changes of members and no other transfer.
   */
  | 'transferring'
  /**
   * The leader has just given up a transfer, and the proposals that waited for it go first. Retry after the
   * next tick.
   */
  | 'too_soon'
  /** The previous change of members is not complete. */
  | 'change_in_progress'
  /** The target is not a valid set of members, or the transferee is not another voter. */
  | 'invalid'
  /**
   * The transfer was given up, because the connection broke or the transferee took too long. This node still
   * leads.
   */
  | 'transfer_failed'

/**
 * A peer sent a message that no correct peer sends. The driver should close the connection on which it came.
 * The message had no effect, unless the reason is `term_leap`.
 */
export interface Violation {
  readonly from: NodeId
  readonly reason: ViolationReason
  /** A description of what the peer sent, for logging. */
  readonly message: string
}

export type ViolationReason =
  | 'malformed'
  /** Another node leads, or led, in this term. */
  | 'second_leader'
  /** The entries contradict this node's committed entries, or what the same leader sent before. */
  | 'conflict'
  /** The response matches no request of this leader. */
  | 'unsolicited'
  /**
   * The term is far beyond what elections can have reached. This node has raised its own term only part of
   * the way.
   */
  | 'term_leap'

/**
 * The effects of a step. The messages in `send` may go out at once. Those in `sendAfterWrite` must wait until
 * all writes so far, including `write`, are on disk.
 */
export interface Output {
  readonly write: Write | undefined
  readonly send: readonly OutgoingMessage[]
  readonly sendAfterWrite: readonly OutgoingMessage[]
  /**
   * The newly committed entries, contiguous and each reported exactly once. Empty if `step` was called with
   * `listsCommitted: false`.
   */
  readonly committed: readonly Entry[]
  readonly reads: readonly ReadResult[]
  /**
   * The followers that need compacted entries. The driver must send each a checkpoint, and then report
   * `snapshot_ended`. Until then, that follower is not listed again.
   */
  readonly snapshots: readonly NodeId[]
  readonly ignored: readonly IgnoredRequest[]
  /** At most one violation is reported for each peer. */
  readonly violations: readonly Violation[]
  readonly status: Status
}

export interface OutgoingMessage {
  readonly to: NodeId
  readonly message: Message
}

/** One atomic change of the disk: hard state, then truncation, then entries. Ids count up from 1. */
export interface Write {
  readonly id: number
  readonly hardState: HardState | undefined
  /** Delete all entries from this index on, before `entries` are appended. */
  readonly truncateFrom: LogIndex | undefined
  readonly entries: readonly Entry[]
}

/**
 * The answer to a `read_index` input. The read may proceed once the state machine has applied the entry at
 * `index`. If `index` is undefined, no leader could confirm the read, and the driver should request it again.
 */
export interface ReadResult {
  readonly id: number
  readonly index: LogIndex | undefined
}

/** The state of a node at the end of a step. */
export interface Status {
  readonly id: NodeId
  readonly role: Role
  readonly term: Term
  /** The current leader, or `NOBODY` if unknown. */
  readonly leader: NodeId
  readonly lastIndex: LogIndex
  readonly commitIndex: LogIndex
  /**
   * True if this node leads and its no-op is committed (§6.4). Only then may it serve reads, timestamp
   * entries and expire sessions.
   */
  readonly serving: boolean
  /** The configuration in force, whether committed or not. */
  readonly config: Configuration
  /** The index of the entry that contains `config`, or the start of the log if that entry was compacted. */
  readonly configIndex: LogIndex
  readonly configCommitted: boolean
  /** True while this node transfers its leadership. It ignores requests meanwhile. */
  readonly transferring: boolean
}

export interface FollowerProgress {
  readonly id: NodeId
  /** The follower's disk has the leader's log up to this index. */
  readonly match: LogIndex
  readonly inSnapshot: boolean
}
