import { setTimeout as sleep } from 'node:timers/promises'
import { quote, RefusedError } from '../../errors.js'
import { assertKnown } from '../../known-options.js'
import { assertFunction, toTimerMs } from '../../options.js'
import { type FencedClaim, type FenceStore, fencesOf, StaleTokenError } from '../fence.js'
import { codesOf, DIALECTS, type Dialect, type DialectName } from './dialects.js'
import { runScoped } from './run-scoped.js'

const ISOLATION_LEVELS = ['read committed', 'repeatable read', 'serializable'] as const
export type IsolationLevel = (typeof ISOLATION_LEVELS)[number]

export interface SqlGuardOptions {
  /** By default that of the database. The guard is correct with each of them. */
  readonly isolation?: IsolationLevel
  /**
   * The database ends a transaction that is idle for this long, in ms; 10,000 by default. Until then, a frozen holder blocks the rows that it
   * has locked. MySQL rounds up to seconds.
   */
  readonly idleMsMax?: number
}

/** What a guard needs from a database library. */
export interface SqlDriver<Transaction> {
  readonly dialect: DialectName
  /**
   * True if the connection never returns to its pool before `work` has ended, not even after a timeout or a rollback. With MySQL, the guard
   * then turns autocommit off meanwhile.
   */
  readonly keepsConnection?: boolean
  /** Commits if `work` resolves, and rolls back if it rejects. */
  transaction(
    work: (transaction: Transaction) => Promise<unknown>,
    isolation: IsolationLevel | undefined,
  ): PromiseLike<unknown>
  /** Runs one statement without parameters. For a select, resolves with an array of objects. */
  query(transaction: Transaction, sql: string): PromiseLike<unknown>
}

interface FenceRow {
  readonly name: string | Uint8Array
  readonly token: number | bigint | string
}

const ATTEMPTS_MAX = 10
/** The longest pause after the first conflict. It doubles with each one. */
const BACKOFF_MS = 4

/** The token was stored and is gone, so an earlier holder may have written since. */
class MissingFenceError extends RefusedError {
  constructor(fences: readonly string[]) {
    super(
      'CONFLICT',
      `the token of ${quote(fences)} keeps disappearing from lockkeeper_fences; do not delete rows that are in use`,
    )
  }
}

/**
 * Lets only the newest holder of a lock write to a database. The table `lockkeeper_fences` has the greatest token of each name.
 *
 * A holder commits its token before it reads anything. Each transaction checks the token last, and locks its row until the commit. So the
 * transaction of an earlier holder commits before the next holder's first read, or never.
 */
export class SqlGuard<Transaction> implements FenceStore {
  readonly #driver: SqlDriver<Transaction>
  readonly #dialect: Dialect
  readonly #isolation: IsolationLevel | undefined
  readonly #idleMsMax: number
  readonly #raised = new WeakSet<FencedClaim>()

  /** For a library that has no guard yet. @throws RefusedError `INVALID` for invalid options */
  constructor(driver: SqlDriver<Transaction>, options: SqlGuardOptions = {}) {
    assertKnown(options, { isolation: true, idleMsMax: true })
    const { isolation, idleMsMax = 10_000 } = options
    assertOneOf('dialect', driver.dialect, Object.keys(DIALECTS))
    if (isolation !== undefined) assertOneOf('isolation', isolation, ISOLATION_LEVELS)
    this.#driver = driver
    this.#dialect = DIALECTS[driver.dialect]
    this.#isolation = isolation
    this.#idleMsMax = toTimerMs('idleMsMax', idleMsMax)
  }

  /** Creates the table `lockkeeper_fences` unless it exists. Call it at each start, or create the table in a migration. */
  install(): Promise<void> {
    return this.#retry(() =>
      this.#inTransaction(async (transaction) => {
        for (const sql of this.#dialect.install) await this.#driver.query(transaction, sql)
      }),
    )
  }

  async raise(claim: FencedClaim): Promise<void> {
    const fences = fencesOf(claim)
    await this.#retry(() => this.#raise(claim, fences))
  }

  /**
   * Runs `work` in a transaction that commits only if no later holder of the lock has used a guard of this database. No earlier holder can
   * change what `work` reads. After a serialization failure or a deadlock, `work` runs again, up to 10 times in all.
   *
   * Rejects with a `StaleTokenError` or a `LockLostError` if the lock was lost, or with what `work` throws; nothing was written then.
   * Otherwise rejects with the library's error. If the connection broke during the commit, the outcome is unknown.
   */
  async transaction<T>(
    claim: FencedClaim,
    work: (transaction: Transaction) => T | PromiseLike<T>,
  ): Promise<T> {
    const fences = fencesOf(claim)
    assertFunction('work', work, '(transaction) => transaction.query(…)')
    let mayHaveCommitted = false
    try {
      return await this.#retry(async (attempt) => {
        if (attempt > 1 || !this.#raised.has(claim)) await this.#raise(claim, fences)
        return await this.#inTransaction(async (transaction) => {
          const result = await runScoped(transaction, work)
          await this.#check(transaction, fences, claim.token)
          mayHaveCommitted = true
          return result
        })
      })
    } catch (error) {
      // A holder that was frozen for longer than idleMsMax finds its connection closed. The lost lock is what it needs to know.
      if (!mayHaveCommitted && !(error instanceof StaleTokenError)) claim.assertHeld?.()
      throw error
    }
  }

  async #raise(claim: FencedClaim, fences: readonly string[]): Promise<void> {
    const { token } = claim
    const rows = this.#literals(fences).map((name) => `(${name}, ${token})`)
    const sql = `insert into lockkeeper_fences (name, token) values ${rows.join()} ${this.#dialect.keepGreater(token)}`
    await this.#inTransaction(async (transaction) => {
      await this.#driver.query(transaction, sql)
      await this.#check(transaction, fences, token)
    })
    this.#raised.add(claim)
  }

  async #check(transaction: Transaction, fences: readonly string[], token: number): Promise<void> {
    const names = this.#literals(fences).join()
    const sql = `select name, token from lockkeeper_fences where name in (${names}) order by name ${this.#dialect.lockRows}`
    const rows = (await this.#driver.query(transaction, sql)) as FenceRow[]
    const later = rows.find((row) => Number(row.token) > token)
    if (later !== undefined) throw new StaleTokenError(Buffer.from(later.name).toString(), token)
    if (rows.length < fences.length || rows.some((row) => Number(row.token) < token))
      throw new MissingFenceError(fences)
  }

  #literals(fences: readonly string[]): string[] {
    return fences.map((fence) => this.#dialect.text(Buffer.from(fence).toString('hex')))
  }

  async #inTransaction<T>(work: (transaction: Transaction) => Promise<T>): Promise<T> {
    const settings = { idleMs: this.#idleMsMax, keepsConnection: this.#driver.keepsConnection ?? false }
    let outcome!: Promise<T>
    await this.#driver.transaction((transaction) => {
      const run = (sql: string) => this.#driver.query(transaction, sql)
      outcome = this.#dialect.withSettings({ run, ...settings }, () => work(transaction))
      return outcome
    }, this.#isolation)
    // Not the result of the library: Knex resolves if `work` has rolled back.
    return await outcome
  }

  async #retry<T>(action: (attempt: number) => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await action(attempt)
      } catch (error) {
        const isConflict =
          error instanceof MissingFenceError ||
          codesOf(error).some((code) => this.#dialect.conflict.test(code))
        if (!isConflict || attempt === ATTEMPTS_MAX) throw error
      }
      await sleep(Math.random() * BACKOFF_MS * 2 ** (attempt - 1))
    }
  }
}

/** @throws RefusedError `INVALID` */
export function assertOneOf(option: string, value: string, allowed: readonly string[]): void {
  if (!allowed.includes(value))
    throw new RefusedError('INVALID', `${option} is ${value}; give '${allowed.join("' or '")}'`)
}
