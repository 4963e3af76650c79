import { RefusedError } from '../../errors.js'
import { DIALECTS, type DialectName, isReadOnly, isRefusedCommit, isUnsupported } from './dialects.js'
import { kindOf, statementsOf } from './statement-kinds.js'

type TransactionEnding = 'commit' | 'rollback'

/**
 * Decides which statements reach the connection of one transaction. It sits below the library, so it also
 * sees the statements of query builders, repositories, nested transactions and prepared statements. Each
 * transaction has its own gate, which never reopens.
 *
 * | phase     | what passes, besides the statements of the guard    |
 * |-----------|-----------------------------------------------------|
 * | beginning | everything: the library begins the transaction      |
 * | open      | the statements of the work, unless they would end it |
 * | closed    | only the end of the transaction that the guard allows |
 */
export class StatementGate {
  readonly dialect: DialectName
  /** The error that forbids the commit, even if the work has caught it. */
  failure: { readonly error: unknown } | undefined
  /** True if the work ran a statement that may have committed, such as a procedure call. */
  hasPassedOpaque = false
  /**
   * True once the gate has seen one of the guard's statements, which proves that the library sends through
   * it.
   */
  isInUse = false
  /** The commit or rollback that the library has sent. */
  sentEnding: TransactionEnding | undefined
  /**
   * True if the server has confirmed `sentEnding`. The statement may instead time out in the driver's queue.
   */
  hasEnded = false
  /** True if the library has given up before it sent its commit. */
  isCommitUnsent = false
  /**
   * True if the connection must not be reused: the guard could not restore its settings, or its server is
   * read-only.
   */
  isDirty = false
  /**
   * True if a statement of the work failed with the error by which a standby refuses the level
   * `serializable`.
   */
  mayBeOnStandby = false
  /** The longest time between two statements. */
  longestPauseMs = 0
  #phase: 'beginning' | 'open' | 'closed' = 'beginning'
  #allowedEnding: TransactionEnding | undefined
  #own: string | undefined
  #lastMs: number | undefined

  constructor(dialect: DialectName) {
    this.dialect = dialect
  }

  /**
   * Call this right before a statement is sent, or queued on the connection.
   *
   * @param sql undefined if the statement is known not to end the transaction
   * @throws RefusedError `INVALID`, or the error that has ended the transaction
   */
  admit(sql?: string): void {
    if (this.isOwn(sql)) this.isInUse = true
    else if (this.#phase === 'open') this.#admitWork(sql)
    else if (this.#phase === 'closed') this.#admitEnding(sql)
    this.#notePause()
  }

  /** Call this with the error of any statement, because the work may catch it. */
  noteError(error: unknown): void {
    if (isReadOnly(error)) this.isDirty = true
    if (!isUnsupported(error)) return
    // A primary supports `begin` and the guard's statements, so this server is a standby: discard the
    // connection.
    if (this.#phase === 'beginning' || this.#own !== undefined) this.isDirty = true
    else this.mayBeOnStandby = true
  }

  /** Call this when the `sentEnding` statement completes, with its error if it failed. */
  noteEnd(error?: unknown): void {
    this.noteError(error)
    this.hasEnded = !error || isRefusedCommit(DIALECTS[this.dialect], error)
  }

  isOwn(sql: string | undefined): boolean {
    return sql !== undefined && sql === this.#own
  }

  /**
   * Makes the gate refuse all further statements of the work. It keeps and returns the first error that it
   * was given.
   */
  fail(error: unknown): unknown {
    this.failure ??= { error }
    return this.failure.error
  }

  /** Lets a statement of the guard pass in any phase. */
  async sendOwn<T>(sql: string, send: () => PromiseLike<T>): Promise<T> {
    this.#own = sql
    this.#notePause()
    try {
      return await send()
    } finally {
      this.#own = undefined
    }
  }

  async openDuring<T>(work: () => T | PromiseLike<T>): Promise<T> {
    if (this.#phase === 'beginning') this.#phase = 'open'
    try {
      return await work()
    } finally {
      this.#phase = 'closed'
    }
  }

  /** Closes the gate to everything but `ending`. */
  allow(ending: TransactionEnding | undefined): void {
    this.#phase = 'closed'
    this.#allowedEnding = ending
  }

  #admitWork(sql: string | undefined): void {
    if (this.failure !== undefined) throw this.failure.error
    for (const statement of statementsOf(this.dialect, sql ?? '')) {
      const kind = kindOf(this.dialect, statement)
      if (kind === 'opaque') this.hasPassedOpaque = true
      if (kind !== 'ending') continue
      const message = `"${statement.split(' ', 2).join(' ')}" would end the transaction before its token is checked; return to commit, throw to roll back, and change tables outside guard.transaction()`
      throw this.fail(new RefusedError('INVALID', message))
    }
  }

  #admitEnding(sql: string | undefined): void {
    const ending = this.#allowedEnding
    if (ending === undefined || statementsOf(this.dialect, sql ?? '').join() !== ending)
      throw new RefusedError(
        'INVALID',
        'the transaction has ended; await all of its statements inside guard.transaction()',
      )
    this.sentEnding ??= ending
    // Allow the rollback that a library sends after a failed commit.
    this.#allowedEnding = ending === 'commit' ? 'rollback' : undefined
  }

  #notePause(): void {
    const nowMs = performance.now()
    this.longestPauseMs = Math.max(this.longestPauseMs, nowMs - (this.#lastMs ?? nowMs))
    this.#lastMs = nowMs
  }
}
