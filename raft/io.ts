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

/** An event for a node. A step takes a batch of these, in order. */
export type Input =
  /**
   * One tick of the local clock has passed. The driver does not make up for ticks that it `missed`, because messages may
   * wait in its sockets. Those count only towards the next heartbeat: the followers' clocks have continued.
   */
  | { readonly kind: 'tick'; readonly missed?: number }
  | { readonly kind: 'message'; readonly from: NodeId; readonly message: Message }
  | LeaderRequest
  /** Requests a read index (§6.4). The `reads` of this step or a later one answer it exactly once, with the same id. */
  | { readonly kind: 'read_index'; readonly id: number }
  /** The write with this id, and every write before it, is on disk. */
  | { readonly kind: 'written'; readonly write: number }
  /** The connection to this peer broke. A hint: it may start a pre-vote early, and safety never depends on it. */
  | { readonly kind: 'disconnected'; readonly peer: NodeId }
  /**
   * Drops the entries up to `index`, which a durable checkpoint covers. Only entries that were reported as committed.
   */
  | { readonly kind: 'compact'; readonly index: LogIndex }
  /**
   * A peer's checkpoint has replaced this node's log and its own checkpoint on disk. Allowed only if
   * `canRestore(start)`, with no step and no write between that question and this input, which comes first in its step.
   */
  | { readonly kind: 'restored'; readonly start: LogStart }
  /** The transfer of a snapshot to this peer has ended, whether or not the snapshot arrived. */
  | { readonly kind: 'snapshot_ended'; readonly peer: NodeId }

/** A request that only a leader can carry out. If this node does not, `ignored` in the output says why. */
export type LeaderRequest =
  /** Appends one entry. */
  | { readonly kind: 'propose'; readonly payload: Uint8Array }
  /**
   * Changes the members. A change of voters takes two entries (§4.3), both with this payload; a change of learners
   * alone takes one. It is complete when `status` shows the target as committed.
   */
  | { readonly kind: 'reconfigure'; readonly target: MemberSet; readonly payload: Uint8Array }
  /**
   * Transfers leadership to this voter (§3.10). It ends when this node no longer leads, or reports the request as
   * ignored.
   */
  | { readonly kind: 'transfer'; readonly to: NodeId }

/** A request without effect. It may succeed later, or on another node. */
export interface IgnoredRequest {
  /** The same object that was passed to the step; for a transfer, possibly to an earlier step. */
  readonly request: LeaderRequest
  readonly reason: IgnoredReason
}

export type IgnoredReason =
  | 'not_leader'
  /** The no-op of this leader is not committed yet. */
  | 'not_serving'
  /** A transfer is in progress: the leader accepts no proposals, no changes of members and no other transfer. */
  | 'transferring'
  /** The leader has just given up a transfer. Proposals that waited for it go first; try again in the next tick. */
  | 'too_soon'
  /** The previous change of members is not complete. */
  | 'change_in_progress'
  /** The target is not a valid set of members, or the transferee is not another voter. */
  | 'invalid'
  /**
   * The transfer began and was given up, because the connection broke or the transferee took too long. This node still
   * leads.
   */
  | 'transfer_failed'

/**
 * A peer sent a message that no correct peer sends. The message had no effect, except with `term_leap`. The driver
 * should close the connection on which it came.
 */
export interface Violation {
  readonly from: NodeId
  readonly reason: ViolationReason
  /** For logs: what the peer sent, with its figures. */
  readonly message: string
}

export type ViolationReason =
  /** The message is invalid in itself. */
  | 'malformed'
  /** Another node leads, or led, in this term. */
  | 'second_leader'
  /** The entries contradict what is committed here, or what this leader sent before. */
  | 'conflict'
  /** The response belongs to no request of this leader. */
  | 'unsolicited'
  /** The term is far beyond what elections can have reached. This node went only part of the way there. */
  | 'term_leap'

/**
 * The effects of a step. `send` depends on no write: send it first, or while `write` is in progress. `sendAfterWrite`
 * must wait until the newest write so far (this one, if there is one) is on disk.
 */
export interface Output {
  readonly write: Write | undefined
  readonly send: readonly OutgoingMessage[]
  readonly sendAfterWrite: readonly OutgoingMessage[]
  /** Newly committed entries: contiguous, each reported exactly once. See `RaftNode.step` for a driver that reads them itself. */
  readonly committed: readonly Entry[]
  readonly reads: readonly ReadResult[]
  /**
   * These followers need entries that this log has compacted: send them a checkpoint, then report `snapshot_ended`.
   * Until then a follower is not named again.
   */
  readonly snapshots: readonly NodeId[]
  readonly ignored: readonly IgnoredRequest[]
  /** At most one for each peer. */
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
 * The answer to a `read_index` input. Read once the state machine has applied the entry at `index`. If that is
 * undefined, no leader could confirm the read: request it again.
 */
export interface ReadResult {
  readonly id: number
  readonly index: LogIndex | undefined
}

/** As of the end of the step. */
export interface Status {
  readonly id: NodeId
  readonly role: Role
  readonly term: Term
  /** `NOBODY` if unknown. */
  readonly leader: NodeId
  readonly lastIndex: LogIndex
  readonly commitIndex: LogIndex
  /**
   * This node leads and its no-op is committed (§6.4). Only then may it serve reads, stamp time and expire sessions.
   */
  readonly serving: boolean
  /** In force, committed or not. */
  readonly config: Configuration
  /** Of the newest entry that changed the members, or of the start of the log if that entry was compacted. */
  readonly configIndex: LogIndex
  readonly configCommitted: boolean
  /** This node leads and transfers its leadership: it ignores requests meanwhile. */
  readonly transferring: boolean
}

/** A follower as the leader sees it. */
export interface FollowerProgress {
  readonly id: NodeId
  /** The follower has the leader's log up to here on its disk. */
  readonly match: LogIndex
  /** A snapshot is being sent. */
  readonly inSnapshot: boolean
}
