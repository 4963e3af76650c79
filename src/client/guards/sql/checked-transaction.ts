import { RefusedError } from '../../errors.js'
import type { Outcome } from '../../outcome.js'
import { behindGate } from './behind-gate.js'
import {
  codesOf,
  DIALECTS,
  type Dialect,
  isConflict,
  isRefusedCommit,
  type TransactionFrame,
} from './dialects.js'
import { awaitDirectly } from './direct-await.js'
import type { GatedDriver, IsolationLevel, SqlDriver } from './sql-driver.js'
import { StatementGate } from './statement-gate.js'

export type RunStatement = (sql: string) => Promise<unknown>

export interface TransactionOptions<Transaction> {
  readonly driver: SqlDriver<Transaction> | GatedDriver<Transaction>
  readonly isolation: IsolationLevel | undefined
  readonly idleMsMax: number
}

export interface TransactionPlan<Transaction, T> {
  /** Runs before the work, which does not begin if this rejects. */
  prepare?(run: RunStatement): Promise<unknown>
  /** The user's part of the transaction. */
  readonly work?: (transaction: Transaction) => T | PromiseLike<T>
  /**
   * The guard's check, which runs after the work's last statement. The transaction commits if it resolves.
   */
  check(run: RunStatement): Promise<unknown>
}

export type TransactionAttempt<T> =
  | { readonly outcome: 'done'; readonly result: T }
  | { readonly outcome: Exclude<Outcome, 'done'>; readonly error: unknown; readonly mayRepeat: boolean }

const ignore = (): void => undefined

/**
 * One attempt at a transaction: the work, the check and the commit, with no other statement in between or
 * afterwards.
 */
export class CheckedTransaction<Transaction, T> {
  readonly #options: TransactionOptions<Transaction>
  readonly #plan: TransactionPlan<Transaction, T>
  readonly #dialect: Dialect
  readonly #gate: StatementGate
  readonly #frame: TransactionFrame
  readonly #isGated: boolean
  /**
   * At `checked`, the commit is left to the database library. At `committing`, the guard has sent it itself.
   */
  #stage: 'working' | 'checked' | 'committing' | 'committed' = 'working'
  #state: 'ended' | 'disconnected' | undefined
  #probe: TransactionFrame['probe']
  #pauseMs = 0
  #result!: T

  constructor(options: TransactionOptions<Transaction>, plan: TransactionPlan<Transaction, T>) {
    this.#options = options
    this.#plan = plan
    this.#dialect = DIALECTS[options.driver.dialect]
    this.#gate = new StatementGate(options.driver.dialect)
    this.#isGated = 'gatedTransaction' in options.driver
    this.#frame = this.#dialect.frame({
      idleMs: options.idleMsMax,
      hasWork: plan.work !== undefined,
      keepsConnection: options.driver.keepsConnection ?? false,
      isGated: this.#isGated,
    })
  }

  async run(): Promise<TransactionAttempt<T>> {
    const { driver, isolation } = this.#options
    let body: Promise<void> | undefined
    const begun = (transaction: Transaction): Promise<void> => {
      body = this.#runBody(transaction)
      return body
    }
    try {
      try {
        await awaitDirectly<Transaction>(
          (work) =>
            'gatedTransaction' in driver
              ? driver.gatedTransaction(this.#gate, work, isolation)
              : driver.transaction(work, isolation),
          begun,
        )
      } finally {
        // The body's error takes precedence. A library may report its rollback error instead, or settle
        // before the body has ended.
        await body
      }
      if (body === undefined)
        throw new RefusedError('INVALID', 'the driver did not run the transaction; call its work')
    } catch (error) {
      if (this.#stage !== 'committed') return this.#failed(error)
    } finally {
      this.#gate.allow(undefined)
    }
    return { outcome: 'done', result: this.#result }
  }

  async #runBody(transaction: Transaction): Promise<void> {
    const { driver, idleMsMax } = this.#options
    const { ownEnd } = this.#frame
    const gate = this.#gate
    const run: RunStatement = (sql) => gate.sendOwn(sql, () => driver.query(transaction, sql))
    // A failed clean-up only marks the connection as dirty, so that it does not hide the outcome.
    const cleanUp = async (statements: readonly string[]): Promise<void> => {
      for (const sql of statements) await run(sql).catch(() => (gate.isDirty = true))
    }
    try {
      await this.#setUp(run)
      await this.#plan.prepare?.(run)
      await this.#work(transaction)
      await this.#assertOpen(run)
      await this.#plan.check(run)
      if (gate.failure !== undefined) throw gate.failure.error
      if (ownEnd !== undefined) await this.#commit(run, ownEnd.before)
      else this.#stage = 'checked'
    } catch (error) {
      this.#pauseMs = gate.longestPauseMs
      await this.#assertOpen(run).catch(ignore)
      if (this.#pauseMs >= idleMsMax) await run('select 1').catch((problem) => this.#noteProblem(problem))
      if (gate.mayBeOnStandby) await askForSnapshot(run).catch(ignore)
      if (ownEnd !== undefined) await cleanUp([...ownEnd.before, 'rollback'])
      throw error
    } finally {
      await cleanUp(ownEnd?.after ?? [])
      gate.allow(this.#stage === 'checked' || this.#stage === 'committed' ? 'commit' : 'rollback')
    }
  }

  async #setUp(run: RunStatement): Promise<void> {
    try {
      for (const sql of this.#frame.before) await run(sql)
      this.#probe = this.#frame.probe
    } catch (error) {
      // Tolerate error 1295: a user's driver may prepare every statement, and MySQL cannot prepare a
      // savepoint.
      if (this.#isGated || !codesOf(error).includes('1295')) throw error
    }
  }

  async #work(transaction: Transaction): Promise<void> {
    const { work } = this.#plan
    if (work === undefined) return
    const gate = this.#gate
    if (this.#isGated && !gate.isInUse && gate.dialect !== 'sqlite')
      throw new RefusedError(
        'INVALID',
        'the guard cannot see the statements of this version of the database library; report the version to Lockkeeper',
      )
    // For a user's driver, pass only `admit`. Observing results would await them, which runs a lazy query
    // builder.
    const view = this.#isGated ? transaction : behindGate(transaction, { admit: (sql) => gate.admit(sql) })
    this.#result = await gate.openDuring(() => work(view))
    if (gate.failure !== undefined) throw gate.failure.error
  }

  /** Rejects if the server has ended the transaction on its own, for example after a deadlock. */
  async #assertOpen(run: RunStatement): Promise<void> {
    const probe = this.#probe
    this.#probe = undefined
    if (probe === undefined) return
    await run(probe.sql).catch((error) => {
      if (codesOf(error).includes(probe.ended)) this.#state = 'ended'
      else this.#noteProblem(error)
      throw this.#state === 'ended' ? endedEarly() : error
    })
  }

  #noteProblem(error: unknown): void {
    // Two errors do not mean a lost connection: 25P02 (failed PostgreSQL transaction) and P2028 (Prisma
    // timeout).
    if (!codesOf(error).some((code) => code === '25P02' || code === 'P2028')) this.#state = 'disconnected'
  }

  async #commit(run: RunStatement, before: readonly string[]): Promise<void> {
    for (const sql of before) await run(sql)
    this.#stage = 'committing'
    await run('commit')
    this.#stage = 'committed'
  }

  #failed(error: unknown): TransactionAttempt<T> {
    const { failure, hasPassedOpaque, isCommitUnsent } = this.#gate
    const mayRepeat = isConflict(this.#dialect, error)
    if (this.#stage === 'committing' || (this.#stage === 'checked' && !isCommitUnsent))
      return { outcome: isRefusedCommit(this.#dialect, error) ? 'notDone' : 'unknown', error, mayRepeat }
    const hasEnded = this.#state === 'ended' || failure?.error instanceof EndedEarlyError
    const mayHaveCommitted = hasEnded
      ? hasPassedOpaque || !this.#isGated
      : hasPassedOpaque && this.#state === 'disconnected'
    const { idleMsMax } = this.#options
    const wasIdle = this.#state === 'disconnected' && this.#pauseMs >= idleMsMax
    return {
      outcome: mayHaveCommitted && !mayRepeat ? 'unknown' : 'notDone',
      error: wasIdle ? idleTooLong(idleMsMax, this.#pauseMs, error) : error,
      // A transaction that the server ended may be repeated even without a conflict error, which the work may
      // have swallowed.
      mayRepeat: mayRepeat || this.#state === 'ended',
    }
  }
}

/**
 * Lets the gate detect a standby whose default level is `serializable`. Such a standby refuses a
 * transaction's first query, but that query is the work's, which could fail for other reasons. So this
 * restarts the transaction with a trivial query.
 */
async function askForSnapshot(run: RunStatement): Promise<void> {
  await run('rollback and chain')
  await run('select 1')
}

class EndedEarlyError extends RefusedError {}

export function endedEarly(cause?: unknown): RefusedError {
  const message =
    'the database has ended the transaction before its token was checked; do not catch an error that rolls it back, or call a procedure that commits'
  return Object.assign(new EndedEarlyError('CONFLICT', message), cause === undefined ? {} : { cause })
}

function idleTooLong(idleMsMax: number, pauseMs: number, cause: unknown): RefusedError {
  const message = `the database has rolled back a transaction that was idle for ${Math.round(pauseMs)} ms, because idleMsMax is ${idleMsMax}; do slow work before the transaction, or raise idleMsMax`
  return Object.assign(new RefusedError('TIMEOUT', message), { cause })
}
