import type { Entry, LogIndex, Term } from './types.js'

/** The messages between peers. Local inputs and effects are separate types, in `io.ts`. */
export type Message =
  | RequestVote
  | RequestVoteResponse
  | AppendEntries
  | AppendEntriesResponse
  | Commit
  | ReadIndexRequest
  | ReadIndexResponse
  | TimeoutNow

export function isResponse({ kind }: Message): boolean {
  return (
    kind === 'request_vote_response' || kind === 'append_entries_response' || kind === 'read_index_response'
  )
}

/** True if only a leader sends this kind of message. */
export function isFromLeader({ kind }: Message): boolean {
  return kind === 'append_entries' || kind === 'commit' || kind === 'timeout_now'
}

/**
 * RequestVote (§3.4), or a pre-vote (§9.6). A pre-vote carries the term in which the sender *would* campaign,
 * and changes nothing at the receiver.
 */
export interface RequestVote {
  readonly kind: 'request_vote'
  readonly term: Term
  readonly preVote: boolean
  /**
   * True if the leader asked for this election, so that voters consider it despite a live leader (§4.2.3).
   * Never true in a pre-vote.
   */
  readonly transfer: boolean
  readonly lastIndex: LogIndex
  readonly lastTerm: Term
}

/** A granted pre-vote echoes the term of the request. Every other response carries the voter's own term. */
export interface RequestVoteResponse {
  readonly kind: 'request_vote_response'
  readonly term: Term
  readonly preVote: boolean
  readonly granted: boolean
}

/** AppendEntries (§3.5); without entries it is a heartbeat. */
export interface AppendEntries {
  readonly kind: 'append_entries'
  readonly term: Term
  readonly prevIndex: LogIndex
  readonly prevTerm: Term
  readonly entries: readonly Entry[]
  readonly commit: LogIndex
  /**
   * The newest heartbeat round (§6.4). The response echoes it, so that an old response never confirms a newer
   * read.
   */
  readonly round: number
}

export interface AppendEntriesResponse {
  readonly kind: 'append_entries_response'
  readonly term: Term
  readonly accepted: boolean
  /**
   * If accepted, the follower's disk has the leader's log up to this index. If refused, this is the
   * `prevIndex` of the request, or 0 in a `signOfLife`.
   */
  readonly index: LogIndex
  /** In a refusal, the follower's last entry at or before `index` that may match the leader's log (§3.5). */
  readonly hintIndex: LogIndex
  readonly hintTerm: Term
  readonly round: number
}

/** Creates a response that shows its sender's term and acknowledges no entry. */
export function signOfLife(term: Term, round: number): AppendEntriesResponse {
  return {
    kind: 'append_entries_response',
    term,
    accepted: false,
    index: 0,
    hintIndex: 0,
    hintTerm: 0,
    round,
  }
}

/**
 * Advances a follower's commit index, at most to its match index, without waiting for the next append. The
 * follower does not respond.
 */
export interface Commit {
  readonly kind: 'commit'
  readonly term: Term
  readonly commit: LogIndex
}

/** A follower requests a read index from the leader (§6.4). */
export interface ReadIndexRequest {
  readonly kind: 'read_index'
  readonly term: Term
  readonly id: number
}

/** An `index` of 0 means that the request was refused. */
export interface ReadIndexResponse {
  readonly kind: 'read_index_response'
  readonly term: Term
  readonly id: number
  readonly index: LogIndex
}

/** The leader transfers its leadership by asking the receiver to campaign at once (§3.10). */
interface TimeoutNow {
  readonly kind: 'timeout_now'
  readonly term: Term
}
