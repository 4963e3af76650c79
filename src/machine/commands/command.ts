/**
 * What the machine takes and gives: commands, which are defined in `definitions.ts`; replies to them; and events, which
 * take effect later. All times are milliseconds of the cluster's clock, which is in the log.
 */
import type { Command, RequestId } from './generated.js'
import type { Refused } from './refusals.js'

export type * from './generated.js'
export type { Refused } from './refusals.js'

/** Drawn from a counter in the log, from 1; never used again. */
export type SessionId = number

/** Drawn from a counter in the log when a claim enters its queues; orders claims by arrival. */
export type ClaimId = number

/** Fencing token: greater than every token granted before it in this cluster (P2). From feature level 3 on, the revision of its grant. */
export type Token = number

/** The commands of one log entry. `at` never decreases from one entry to the next. */
export interface EntryCommands {
  readonly at: number
  /** The term of the entry. The wall clock counts only in the term in which it was set. */
  readonly term?: number
  readonly commands: readonly Command[]
}

export interface GrantedReply {
  readonly kind: 'granted'
  readonly claim: ClaimId
  readonly token: Token
  /** The claim has these places of its semaphore, which count from 0. */
  readonly permitNumbers?: readonly number[] | undefined
}

interface GrantedAnyReply {
  readonly kind: 'grantedAny'
  /** Each grant has the position of its name in the request, and its token. */
  readonly grants: readonly { readonly index: number; readonly token: Token }[]
}

/** Work that is done once has been done: its result, and the token of the claim under which it was done. */
export interface StoredResultReply {
  readonly kind: 'storedResult'
  readonly token: Token
  readonly data: string
}

/** A scheduled run has begun, and holds its name. `dueMs` is 0 unless its host has a cron expression. */
interface BeganReply {
  readonly kind: 'began'
  readonly claim: ClaimId
  readonly token: Token
  readonly dueMs: number
}

/** Why a run is held up, was skipped or was interrupted. */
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

/** An offer gets this in place of a run. */
export interface ReportedReply {
  readonly kind: 'reported'
  readonly about: 'skipped' | 'interrupted' | 'heldUp'
  readonly reason: RunReason
  readonly dueMs: number
}

/** A waiter for strict work holds the key now, or a scheduled run is reserved for an offer. The work begins with its next acquire. */
interface AskAgainReply {
  readonly kind: 'askAgain'
  readonly claim: ClaimId
}

export interface SwappedReply {
  readonly kind: 'swapped'
  /** This is the revision right after the last write. */
  readonly revision: number
  /** Each step has the revision of its write, or 0 if it has none. */
  readonly revisions: readonly number[]
  /** Each put has the token of its key. A key that waits and any other step have 0. */
  readonly tokens: readonly number[]
}

/** The immediate reply to a command. `queued`: an event with this claim will follow. */
export type CommandReply =
  | { readonly kind: 'opened'; readonly session: SessionId; readonly ttlMs: number }
  | { readonly kind: 'renewed'; readonly ttlMs: number }
  /** Each session has its TTL here, or 0 if it was not renewed. */
  | { readonly kind: 'renewedEach'; readonly ttlsMs: readonly number[] }
  | { readonly kind: 'closed' }
  | GrantedReply
  | GrantedAnyReply
  | StoredResultReply
  | AskAgainReply
  | BeganReply
  | ReportedReply
  /** An operator's run is pending. `dueMs` is 0 unless a host has a cron expression. */
  | { readonly kind: 'runDue'; readonly dueMs: number }
  | { readonly kind: 'queued'; readonly claim: ClaimId }
  | { readonly kind: 'released' }
  /** `count` is the number of claims that it concerned. */
  | { readonly kind: 'done'; readonly count: number }
  | { readonly kind: 'cancelled' }
  | SwappedReply
  /** A key was not as the swap had seen it. */
  | { readonly kind: 'changed' }
  /** A command of the cluster itself. */
  | { readonly kind: 'accepted' }
  | Refused

/** How a claim that was queued is decided. */
export type ClaimOutcome = GrantedReply | StoredResultReply | AskAgainReply | ReportedReply | Refused

export type MachineEvent =
  /** A claim that was queued has been granted, answered, or refused (TIMEOUT, CANCELLED, SESSION_EXPIRED, NOT_HELD). */
  | { readonly kind: 'decided'; readonly claim: ClaimId; readonly outcome: ClaimOutcome }
  /** Something its holder must know of a claim. */
  | { readonly kind: 'noticed'; readonly session: SessionId; readonly notice: Notice }
  /** The session is over; all its claims are gone. `lateMs`: since it expired. */
  | {
      readonly kind: 'sessionEnded'
      readonly session: SessionId
      readonly reason: 'expired' | 'closed'
      readonly lateMs: number
    }

export interface Notice {
  /** `lost`: the claim was ended by force. `releaseRequested`: its holder is asked to release it. */
  readonly kind: 'lost' | 'releaseRequested'
  readonly token: Token
  readonly note: string
}

/** What sessions ask for their own claims and of others, each numbered by its session. */
export type Request = Extract<Command, RequestId>
