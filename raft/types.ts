/** In this folder, § and figure numbers refer to the Raft dissertation (Ongaro 2014). */

/** Identifies a node: a positive integer, unique in the cluster. It is never reused for another disk. */
export type NodeId = number

/** Stands for no node, as when no vote was cast or no leader is known. */
export const NOBODY: NodeId = 0

/** Raft's logical time (§3.3). The first term is 1; 0 means "before any term". */
export type Term = number

/** The highest term. It fits into the six bytes that a term has on disk. Elections alone never reach it. */
export const TERM_MAX: Term = 2 ** 48 - 1

/** A position in the log (§3.3). The first entry has index 1; 0 means "before the log". */
export type LogIndex = number

export interface MemberSet {
  readonly voters: readonly NodeId[]
  /** Learners receive the log, but count in no majority (§4.2.1). */
  readonly learners: readonly NodeId[]
}

/**
 * The members as a log entry lists them (§4). `outgoing` is empty except in a joint configuration, where it
 * holds the old voters. Every decision then takes a majority of `voters` and a majority of `outgoing` (§4.3).
 * A voter that is being demoted is in both `outgoing` and `learners`.
 */
export interface Configuration extends MemberSet {
  readonly outgoing: readonly NodeId[]
}

/**
 * A log entry. `payload` is opaque to Raft. An entry with an empty payload and no `config` is the no-op that
 * begins a term (§6.4).
 */
export interface Entry {
  readonly index: LogIndex
  readonly term: Term
  readonly payload: Uint8Array
  /**
   * The new members, if the entry changes them. They are in force as soon as the entry is in the log,
   * committed or not (§4.1).
   */
  readonly config?: Configuration
}

/**
 * The last compacted entry of a log, and the members at that point. If the log was never compacted, index and
 * term are 0, and `config` is the founding members, or `NO_MEMBERS` if the node must learn them from the log.
 */
export interface LogStart {
  readonly index: LogIndex
  readonly term: Term
  readonly config: Configuration
}

/** The state that must be on disk before any message that depends on it is sent (§3.8). */
export interface HardState {
  readonly term: Term
  /** The candidate that received this node's vote in `term`, or `NOBODY`. */
  readonly vote: NodeId
}

export type Role = 'follower' | 'candidate' | 'leader'
