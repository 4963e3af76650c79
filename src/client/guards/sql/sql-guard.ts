import { setTimeout as sleep } from 'node:timers/promises'
import { RefusedError } from '../../errors.js'
import { assertKnown } from '../../known-options.js'
import { assertFunction, toTimerMs } from '../../options.js'
import { mayHaveTakenEffect, outcomeOf, thrownByWork, withOutcome } from '../../outcome.js'
import { beforeGuard, type FencedClaim, type FenceStore, fencesOf, StaleTokenError } from '../fence.js'
import {
  CheckedTransaction,
  type RunStatement,
  type TransactionAttempt,
  type TransactionOptions,
  type TransactionPlan,
} from './checked-transaction.js'
import { DIALECTS, type Dialect } from './dialects.js'
import { FenceRows, MissingFenceError } from './fence-rows.js'
import { describeMysql, type MysqlServer } from './mysql-counters.js'
import { type GatedDriver, ISOLATION_LEVELS, type IsolationLevel, type SqlDriver } from './sql-driver.js'

export interface SqlGuardOptions {
  /** The isolation level; the database's default if omitted. The guard is correct at every level. */
  readonly isolation?: IsolationLevel
  /**
   * The database ends a transaction that is idle for this long, in ms; 10,000 by default. Until then, a
   * frozen holder blocks the rows that it has locked. MySQL rounds up to seconds.
   */
  readonly idleMsMax?: number
  /**
   * How often the work may run again after a deadlock or a serialization failure; 0 by default. Raise it only
   * for work that has no effect outside of its transaction.
   */
  readonly retries?: number
  /**
   * Lets `install()` accept a fence table even if another PostgreSQL schema has one. Use it only for tenants
   * that never share a lock.
   */
  readonly tablePerSchema?: boolean
}

/** The most attempts at each of the guard's own transactions, such as storing a token. */
const ATTEMPTS_MAX = 10
/** The longest pause after the first conflict. It doubles with each further conflict. */
const BACKOFF_MS = 4
const BACKOFF_MS_MAX = 1_024

/**
 * Lets only the newest holder of a lock write to a database. The table `lockkeeper_fences` has the greatest
 * token of each name.
 *
 * A holder commits its token before it reads anything. Each transaction checks the token last, and locks its
 * row until the commit. So the transaction of an earlier holder commits before the next holder's first read,
 * or never.
 */
export class SqlGuard<Transaction> implements FenceStore {
  readonly #options: TransactionOptions<Transaction>
  readonly #dialect: Dialect
  readonly #retries: number
  readonly #tablePerSchema: boolean
  readonly #raised = new WeakSet<FencedClaim>()
  /** Set when the first token is stored in MySQL. */
  #mysql: MysqlServer | undefined

  /**
   * Creates a guard for a library that has no built-in one. @throws RefusedError `INVALID` for invalid
   * options
   */
  constructor(driver: SqlDriver<Transaction> | GatedDriver<Transaction>, options: SqlGuardOptions = {}) {
    assertKnown(options, { isolation: true, idleMsMax: true, retries: true, tablePerSchema: true })
    const { isolation, idleMsMax = 10_000, retries = 0, tablePerSchema = false } = options
    assertOneOf('dialect', driver.dialect, Object.keys(DIALECTS))
    if (isolation !== undefined) assertOneOf('isolation', isolation, ISOLATION_LEVELS)
    if (!Number.isSafeInteger(retries) || retries < 0)
      throw new RefusedError('INVALID', `retries is ${String(retries)}; give a whole number, 0 or more`)
    if (typeof tablePerSchema !== 'boolean')
      throw new RefusedError('INVALID', `tablePerSchema is ${String(tablePerSchema)}; give true or false`)
    this.#retries = retries
    this.#tablePerSchema = tablePerSchema
    this.#options = { driver, isolation, idleMsMax: toTimerMs('idleMsMax', idleMsMax) }
    this.#dialect = DIALECTS[driver.dialect]
  }

  /**
   * Creates the table `lockkeeper_fences` if it is missing, and needs the privilege to create tables only
   * then. Call it at each start. In PostgreSQL, it rejects with SQLSTATE 55000 if another schema already has
   * the table.
   */
  async install(): Promise<void> {
    const { findTable, install } = this.#dialect
    if (findTable !== undefined && (await this.#ownAttempt((run) => run(findTable))).outcome === 'done')
      return
    const create = () =>
      this.#ownAttempt(async (run) => {
        for (const sql of install(this.#tablePerSchema)) await run(sql)
      })
    resultOf(await retry(create))
  }

  async raise(claim: FencedClaim): Promise<void> {
    const rows = new FenceRows(this.#dialect, fencesOf(claim), claim.token)
    await beforeGuard(claim)
    resultOf(await retry(() => this.#raise(claim, rows)))
  }

  /**
   * Runs `work` in a transaction that commits only if no later holder of the lock has used a guard of this
   * database. No earlier holder can change what `work` reads. It runs at most once, unless the guard has
   * `retries`. A statement that would end the transaction is refused, and so is every statement after `work`
   * has ended.
   *
   * Rejects with a `StaleTokenError` or a `LockLostError` if the lock was lost, a `RefusedError` `TIMEOUT`
   * after `idleMsMax`, what `work` throws, or the library's error. `outcomeOf(error)` is `notDone`, or
   * `unknown` if the connection broke during the commit.
   */
  async transaction<T>(
    claim: FencedClaim,
    work: (transaction: Transaction) => T | PromiseLike<T>,
  ): Promise<T> {
    const rows = new FenceRows(this.#dialect, fencesOf(claim), claim.token)
    assertFunction('work', work, '(transaction) => transaction.query(…)')
    await beforeGuard(claim)
    const last = await this.#runWork(claim, rows, work)
    // Report a lost lock in preference to other errors, such as the closed connection of a holder that was
    // frozen.
    if (
      last.outcome === 'notDone' &&
      !(last.error instanceof StaleTokenError) &&
      !mayHaveTakenEffect(last.error)
    )
      claim.assertHeld?.()
    return resultOf(last)
  }

  async #runWork<T>(
    claim: FencedClaim,
    rows: FenceRows,
    work: (transaction: Transaction) => T | PromiseLike<T>,
  ): Promise<TransactionAttempt<T>> {
    let runs = 0
    const plan: TransactionPlan<Transaction, T> = {
      // Check that this connection's Galera node has the token. It then also has all commits of earlier
      // holders.
      prepare: async (run) => this.#mysql?.isGalera && (await rows.assertVisible(run)),
      work: (transaction) => {
        runs++
        return work(transaction)
      },
      check: (run) => rows.check(run, this.#mysql),
    }
    const attempt = async (): Promise<TransactionAttempt<T>> => {
      if (!this.#raised.has(claim)) {
        const raised = await this.#raise(claim, rows)
        // Even if the token may have been stored, the work has not begun.
        if (raised.outcome !== 'done') return { ...raised, outcome: 'notDone' }
      }
      const ended = await new CheckedTransaction(this.#options, plan).run()
      if (isRepeatable(ended)) this.#raised.delete(claim)
      return ended
    }
    const last = await retry(attempt, (number) => runs <= this.#retries && number - runs < ATTEMPTS_MAX)
    if (runs === 0 || !isRepeatable(last)) return last
    // Above "read committed", a later holder's token shows up only as a conflict. Raise ours again to see
    // whether it is stale.
    const raised = await retry(() => this.#raise(claim, rows))
    return raised.outcome === 'notDone' && raised.error instanceof StaleTokenError ? raised : last
  }

  async #raise(claim: FencedClaim, rows: FenceRows): Promise<TransactionAttempt<void>> {
    const attempt = await this.#ownAttempt(async (run) => {
      if (this.#options.driver.dialect === 'mysql') this.#mysql ??= await describeMysql(run)
      await rows.raise(run, this.#mysql)
    })
    if (attempt.outcome === 'done') this.#raised.add(claim)
    return attempt
  }

  #ownAttempt(check: (run: RunStatement) => Promise<unknown>): Promise<TransactionAttempt<void>> {
    const isolation = this.#dialect.ownIsolation ?? this.#options.isolation
    return new CheckedTransaction<Transaction, void>({ ...this.#options, isolation }, { check }).run()
  }
}

/** `mayGoOn` gets the number of attempts so far. */
async function retry<T>(
  action: () => Promise<TransactionAttempt<T>>,
  mayGoOn = (number: number): boolean => number < ATTEMPTS_MAX,
): Promise<TransactionAttempt<T>> {
  for (let number = 1; ; number++) {
    const attempt = await action()
    if (!isRepeatable(attempt) || !mayGoOn(number)) return attempt
    await sleep(Math.random() * Math.min(BACKOFF_MS * 2 ** (number - 1), BACKOFF_MS_MAX))
  }
}

function isRepeatable(attempt: TransactionAttempt<unknown>): boolean {
  if (attempt.outcome !== 'notDone' || mayHaveTakenEffect(attempt.error)) return false
  return attempt.mayRepeat || attempt.error instanceof MissingFenceError
}

function resultOf<T>(attempt: TransactionAttempt<T>): T {
  if (attempt.outcome === 'done') return attempt.result
  const { error, outcome } = attempt
  // The work may have had an effect outside the transaction, which the rollback did not undo.
  if (mayHaveTakenEffect(error)) throw thrownByWork(error)
  throw outcome === 'notDone' && outcomeOf(error) === outcome ? error : withOutcome(error, outcome)
}

export function assertOneOf(option: string, value: string, allowed: readonly string[]): void {
  if (!allowed.includes(value))
    throw new RefusedError('INVALID', `${option} is ${value}; give '${allowed.join("' or '")}'`)
}
