/**
 * The inputs and outputs of the machine: commands (defined in `definitions.ts`), their replies, and events,
 * which report later outcomes. Times are milliseconds of cluster time, unless stated otherwise.
 */
import type { Command, RequestId } from './generated.js'
import type { Refused } from './refusals.js'

export type * from './generated.js'
export type { Refused } from './refusals.js'

/** Assigned from a replicated counter that starts at 1, and never reused. */
export type SessionId = number

/** Assigned from a replicated counter when a claim enters its queues, so ids order claims by arrival. */
export type ClaimId = number

/**
 * A fencing token, which is greater than every token granted before it in this cluster (P2). From feature
 * level 3 on, it is the revision of its grant.
 */
export type Token = number

/** The commands of one log entry. `at` never decreases from one entry to the next. */
export interface EntryCommands {
  readonly at: number
  /** The Raft term of the entry. The wall clock is valid only in the term in which it was set. */
  readonly term?: number
  readonly commands: readonly Command[]
}

export interface GrantedReply {
  readonly kind: 'granted'
  readonly claim: ClaimId
  readonly token: Token
  /** The numbers of the semaphore's permits that the claim holds, counted from 0. */
  readonly permitNumbers?: readonly number[] | undefined
}

interface GrantedAnyReply {
  readonly kind: 'grantedAny'
  /** `index` is the position of the granted name in the request. */
  readonly grants: readonly { readonly index: number; readonly token: Token }[]
}

/** The result of `once` work that is already done, and the token under which it was done. */
export interface StoredResultReply {
  readonly kind: 'storedResult'
  readonly token: Token
  readonly data: string
}

/** A scheduled run has begun, and holds its name. `dueMs` is its due time, or 0 without a cron expression. */
interface BeganReply {
  readonly kind: 'began'
  readonly claim: ClaimId
  readonly token: Token
  readonly dueMs: number
}

export type RunReason =
  | ''
  | 'suspended'
  | 'running'
  | 'held'
  | 'atLeast'
  | 'oldHost'
  | 'clockSetBack'
  | 'noHost'
  | 'late'
  | 'superseded'
  | 'missed'
  | 'dropped'
  | 'restored'
  | 'lost'
  | 'released'
  | 'forced'
  | 'givenBack'

/** A report about a schedule, which a host receives instead of a run. */
export interface ReportedReply {
  readonly kind: 'reported'
  readonly about: 'skipped' | 'interrupted' | 'heldUp'
  readonly reason: RunReason
  readonly dueMs: number
}

/**
 * Tells the client to acquire again, which then begins the work. It is sent to a waiter for non-repeatable
 * work, and to the host for which a scheduled run is reserved.
 */
interface AskAgainReply {
  readonly kind: 'askAgain'
  readonly claim: ClaimId
}

export interface SwappedReply {
  readonly kind: 'swapped'
  /** The revision right after the last write. */
  readonly revision: number
  /** The revision of each step's write, or 0 for a step that only compares. */
  readonly revisions: readonly number[]
  /** The token of each step's key after a put. It is 0 for other steps, and for a key that waits. */
  readonly tokens: readonly number[]
}

/** The immediate reply to a command. After `queued`, a `decided` event for the claim follows. */
export type CommandReply =
  | { readonly kind: 'opened'; readonly session: SessionId; readonly ttlMs: number }
  | { readonly kind: 'renewed'; readonly ttlMs: number }
  | { readonly kind: 'renewedEach'; readonly ttlsMs: readonly number[] }
  | { readonly kind: 'closed' }
  | GrantedReply
  | GrantedAnyReply
  | StoredResultReply
  | AskAgainReply
  | BeganReply
  | ReportedReply
  /**
   * The run that an operator requested is pending. `dueMs` is its due time, or 0 without a cron expression.
   */
  | { readonly kind: 'runDue'; readonly dueMs: number }
  | { readonly kind: 'queued'; readonly claim: ClaimId }
  | { readonly kind: 'released' }
  /** `count` depends on the command. For most, it is the number of affected claims. */
  | { readonly kind: 'done'; readonly count: number }
  | { readonly kind: 'cancelled' }
  | SwappedReply
  /** The comparison of a swap has failed. */
  | { readonly kind: 'changed' }
  | { readonly kind: 'accepted' }
  | Refused

/** The final reply to an acquire that was queued. */
export type ClaimOutcome = GrantedReply | StoredResultReply | AskAgainReply | ReportedReply | Refused

export type MachineEvent =
  | { readonly kind: 'decided'; readonly claim: ClaimId; readonly outcome: ClaimOutcome }
  | { readonly kind: 'noticed'; readonly session: SessionId; readonly notice: Notice }
  /** The session and all its claims have ended. `lateMs` is the time since its deadline. */
  | {
      readonly kind: 'sessionEnded'
      readonly session: SessionId
      readonly reason: 'expired' | 'closed'
      readonly lateMs: number
    }

export interface Notice {
  /**
   * With `lost`, the claim was ended by force. With `releaseRequested`, its holder is asked to release it.
   */
  readonly kind: 'lost' | 'releaseRequested'
  readonly token: Token
  readonly note: string
}

export type Request = Extract<Command, RequestId>
