import type { RefusalCode } from '../protocol/lockkeeper/v1/lockkeeper.js'
import { shareClass } from './copies.js'
import { type Outcome, type OutcomeReport, REPORTS_OUTCOME, withOutcome } from './outcome.js'
import { durationText } from './time/durations.js'

/** The codes with which the cluster refuses (`RefusalCode` in lockkeeper.proto). */
export type RefusalName = Exclude<keyof typeof RefusalCode, 'UNSPECIFIED'>

/** The cluster's refusal codes, and the codes of errors that the client detects itself. */
export type ErrorCode =
  | RefusalName
  | 'UNREACHABLE'
  | 'NOT_CONNECTED'
  | 'LOCK_LOST'
  | 'SESSION_LOST'
  | 'CLOSED'
  | 'NO_RESULT'
  | 'NOT_DONE'

/**
 * The base class of this client's errors. `code` is for programs, `outcome` says whether the work was done,
 * and `message` says what to do next.
 */
export class LockkeeperError extends Error implements OutcomeReport {
  override readonly name: string = 'LockkeeperError'
  readonly code: ErrorCode
  readonly outcome: Outcome = 'notDone'
  declare readonly innerOutcome?: Outcome
  declare readonly result?: unknown

  static {
    Object.defineProperty(LockkeeperError.prototype, REPORTS_OUTCOME, { value: true })
  }

  constructor(code: ErrorCode, message: string) {
    super(message)
    this.code = code
  }
}
shareClass(LockkeeperError, 'LockkeeperError')

/** The cluster refused the request. */
export class RefusedError extends LockkeeperError {
  override readonly name: string = 'RefusedError'
  declare readonly code: RefusalName

  constructor(code: RefusalName, message: string) {
    super(code, message === '' ? `the cluster refused: ${code}` : message)
  }
}
shareClass(RefusedError, 'RefusedError')

/** The owner of the claim would wait for itself. The message shows the cycle. */
export class DeadlockError extends RefusedError {
  override readonly name = 'DeadlockError'

  constructor(message: string) {
    super('DEADLOCK', message)
  }
}
shareClass(DeadlockError, 'DeadlockError')

/**
 * A hint for error messages. A node at its connection limit cannot say so over gRPC or before the TLS
 * handshake.
 */
export const MAY_BE_FULL = 'a node also closes new connections when it is full'

/** One node did not reply: the connection failed or broke, or the reply took too long. */
export class UnreachableError extends LockkeeperError {
  override readonly name = 'UnreachableError'

  constructor(message: string) {
    super('UNREACHABLE', message)
  }
}
shareClass(UnreachableError, 'UnreachableError')

/** An attempt ran out of time, which says nothing about the cause. Users see it as an `UnreachableError`. */
export class NoReplyError extends UnreachableError {}
shareClass(NoReplyError, 'NoReplyError')

/** What was tried at one address, and how the last attempt failed. */
export interface Tried {
  readonly address: string
  readonly attempts: number
  readonly problem: string
  readonly code: ErrorCode
}

/** No node could be used in time. `code` is `BUSY` if the nodes that replied were overloaded. */
export class ConnectError extends LockkeeperError {
  override readonly name = 'ConnectError'
  readonly tried: readonly Tried[]

  constructor(timeoutMs: number, tried: readonly Tried[]) {
    const refused = tried.filter(({ code }) => code !== 'UNREACHABLE')
    const isBusy = refused.length > 0 && refused.every(({ code }) => code === 'BUSY')
    const remedy = isBusy
      ? 'The cluster is overloaded: try again later, and see lockkeeper status'
      : 'Check the addresses, that a majority of the nodes is running, and whether they use TLS'
    super(
      isBusy ? 'BUSY' : 'NOT_CONNECTED',
      `no node of the cluster could be used within ${Math.round(timeoutMs)} ms; tried: ${describe(tried)}. ${remedy}`,
    )
    this.tried = tried
  }
}
shareClass(ConnectError, 'ConnectError')

/** The lock was not granted within `waitMs`. Nothing is left in the queue. */
export class LockTimeoutError extends LockkeeperError {
  override readonly name = 'LockTimeoutError'

  constructor(names: readonly string[], waitMs: number, remedy = 'wait longer, or go on without it') {
    super('TIMEOUT', `${quote(names)} was not granted within ${waitMs} ms; ${remedy}`)
  }
}
shareClass(LockTimeoutError, 'LockTimeoutError')

interface NamesAndToken {
  readonly names: readonly string[]
  readonly token: number
}

/** The lock was lost, and another client may hold it. */
export class LockLostError extends LockkeeperError {
  override readonly name = 'LockLostError'
  readonly token: number
  readonly reason: string
  /** The note of the client that took the lock by force, if one did. */
  readonly note: string | undefined
  /** The maximum hold, if exceeding it caused the loss. */
  declare readonly maxHoldMs?: number

  private constructor(message: string, token: number, reason: string, note?: string) {
    super('LOCK_LOST', message)
    this.token = token
    this.reason = reason
    this.note = note
  }

  static of(claim: NamesAndToken, reason: string, note?: string): LockLostError {
    const message = `${lockText(claim)} was lost: ${reason}. Stop the work that it protected, or acquire it again before you continue`
    return new LockLostError(message, claim.token, reason, note)
  }

  /** Creates the error for a claim that has exceeded its maximum hold. */
  static overdue(claim: NamesAndToken, maxHoldMs: number): LockLostError {
    const reason = `it was held for longer than its maximum hold of ${durationText(maxHoldMs)}`
    return Object.assign(LockLostError.of(claim, reason), { maxHoldMs })
  }

  /** Creates the error for work that has returned `result` although its lock was lost. */
  static afterWork(claim: NamesAndToken, reason: string, result: unknown): LockLostError {
    const { maxHoldMs, reason: cause } = Object(Object(claim).signal?.reason) as Partial<LockLostError>
    const text = maxHoldMs === undefined ? reason : cause!
    const message = `${lockText(claim)} was lost: ${text}. The work is done: do not repeat it`
    const error = Object.assign(new LockLostError(message, claim.token, text), maxHoldMs && { maxHoldMs })
    return withOutcome(error, 'done', result)
  }

  /** Creates the error for work that has returned `result` after a closing keeper aborted its signal. */
  static afterAbort(claim: NamesAndToken, result: unknown): LockLostError {
    const reason = 'its keeper was closed during the work'
    const message = `the work has returned after a shutdown aborted its signal, so it may be half done. It kept ${lockText(claim)} to the end. Check it before you repeat it, and give finishMs to let such work finish`
    return withOutcome(new LockLostError(message, claim.token, reason), 'done', result)
  }

  /** Creates the error for a handle that is used after its release. */
  static released(claim: NamesAndToken): LockLostError {
    const message = `this program has released ${lockText(claim)}; acquire it again before you continue`
    return new LockLostError(message, claim.token, 'this program has released it')
  }
}
shareClass(LockLostError, 'LockLostError')

/** A scheduled run took longer than `atMost`. Another host may run now. */
export class ScheduleOverrunError extends LockkeeperError {
  override readonly name = 'ScheduleOverrunError'
  override readonly outcome: Outcome = 'unknown'

  constructor(name: string, atMostMs: number) {
    super(
      'TIMEOUT',
      `a run of ${quote([name])} took longer than ${atMostMs} ms; make it end earlier, or raise atMost`,
    )
  }
}
shareClass(ScheduleOverrunError, 'ScheduleOverrunError')

/** A scheduled run was skipped, or is delayed for longer than its schedule explains. */
export class ScheduleMissedError extends LockkeeperError {
  override readonly name = 'ScheduleMissedError'
  /** The cron time that was skipped; undefined if the run is only delayed. */
  readonly due: Date | undefined

  constructor(name: string, due: Date | undefined, reason: string) {
    const what = due === undefined ? 'cannot start' : `at ${due.toISOString()} was skipped`
    super('TIMEOUT', `the run of ${quote([name])} ${what}: ${reason}`)
    this.due = due
  }
}
shareClass(ScheduleMissedError, 'ScheduleMissedError')

/**
 * The session is over, and with it everything that it held or waited for. The next `lock()` opens a new
 * session.
 */
export class SessionLostError extends LockkeeperError {
  override readonly name = 'SessionLostError'

  constructor(reason: string) {
    super('SESSION_LOST', `the session was lost: ${reason}. Try again: this opens a new session`)
  }
}
shareClass(SessionLostError, 'SessionLostError')

/** The keeper was closed by this program. */
export class KeeperClosedError extends LockkeeperError {
  override readonly name = 'KeeperClosedError'

  constructor(message = 'this keeper has been closed; connect() again') {
    super('CLOSED', message)
  }
}
shareClass(KeeperClosedError, 'KeeperClosedError')

/**
 * Formats failed attempts, such as '127.0.0.1:7101 (3 times: connection refused), 127.0.0.1:7102 (once: the
 * same)'.
 */
export function describe(tried: readonly Tried[]): string {
  if (tried.length === 0) return 'none'
  return tried
    .map(({ address, attempts, problem }, k) => {
      const times = attempts === 1 ? 'once' : `${attempts} times`
      return `${address} (${times}: ${problem === tried[k - 1]?.problem ? 'the same' : plainText(problem)})`
    })
    .join(', ')
}

/**
 * Strips what users do not need from an error message: gRPC's status names, and a node's advice to repeat the
 * request.
 */
export function plainText(problem: string): string {
  return problem
    .replace(/^(UNAVAILABLE|DEADLINE_EXCEEDED): (No connection established\. Last error: (Error: )?)?/, '')
    .replace(/^Deadline exceeded after ([\d.]+s).*/, 'no reply within $1')
    .replace(/; send the same request.*/, '')
}

function lockText({ names, token }: NamesAndToken): string {
  return `the lock on ${quote(names)} (token ${token})`
}

export function quote(names: readonly string[]): string {
  return names.map((name) => JSON.stringify(name)).join(' and ')
}
