import { setTimeout as sleep } from 'node:timers/promises'
import { RefusedError } from '../../errors.js'
import { assertKnown } from '../../known-options.js'
import { assertFunction, toTimerMs } from '../../options.js'
import { mayHaveTakenEffect, outcomeOf, thrownByWork, withOutcome } from '../../work/outcome.js'
import { beforeGuard, type FencedClaim, type FenceStore, fencesOf, StaleTokenError } from '../fence.js'
import {
  CheckedTransaction,
  type TransactionAttempt,
  type TransactionOptions,
  type TransactionPlan,
} from './checked-transaction.js'
import { DIALECTS, type Dialect } from './dialects.js'
import { FenceRows, MissingFenceError } from './fence-rows.js'
import { type GatedDriver, ISOLATION_LEVELS, type IsolationLevel, type SqlDriver } from './sql-driver.js'

export interface SqlGuardOptions {
  /** By default that of the database. The guard is correct with each of them. */
  readonly isolation?: IsolationLevel
  /**
   * The database ends a transaction that is idle for this long, in ms; 10,000 by default. Until then, a frozen holder blocks the rows that it
   * has locked. MySQL rounds up to seconds.
   */
  readonly idleMsMax?: number
}

const ATTEMPTS_MAX = 10
/** The longest pause after the first conflict. It doubles with each one. */
const BACKOFF_MS = 4

/**
 * Lets only the newest holder of a lock write to a database. The table `lockkeeper_fences` has the greatest token of each name.
 *
 * A holder commits its token before it reads anything. Each transaction checks the token last, and locks its row until the commit. So the
 * transaction of an earlier holder commits before the next holder's first read, or never.
 */
export class SqlGuard<Transaction> implements FenceStore {
  readonly #options: TransactionOptions<Transaction>
  readonly #dialect: Dialect
  readonly #raised = new WeakSet<FencedClaim>()

  /** For a library that has no guard yet. @throws RefusedError `INVALID` for invalid options */
  constructor(driver: SqlDriver<Transaction> | GatedDriver<Transaction>, options: SqlGuardOptions = {}) {
    assertKnown(options, { isolation: true, idleMsMax: true })
    const { isolation, idleMsMax = 10_000 } = options
    assertOneOf('dialect', driver.dialect, Object.keys(DIALECTS))
    if (isolation !== undefined) assertOneOf('isolation', isolation, ISOLATION_LEVELS)
    this.#options = { driver, isolation, idleMsMax: toTimerMs('idleMsMax', idleMsMax) }
    this.#dialect = DIALECTS[driver.dialect]
  }

  /** Creates the table `lockkeeper_fences` unless it exists; only then does it need the privilege. Call it at each start. */
  async install(): Promise<void> {
    const found = await this.#attempt({
      check: (run) => run('select token from lockkeeper_fences where 1 = 0'),
    })
    if (found.outcome === 'done') return
    const create = () =>
      this.#attempt({
        check: async (run) => {
          for (const sql of this.#dialect.install) await run(sql)
        },
      })
    resultOf(await retry(create))
  }

  async raise(claim: FencedClaim): Promise<void> {
    const rows = new FenceRows(this.#dialect, fencesOf(claim), claim.token)
    await beforeGuard(claim)
    resultOf(await retry(() => this.#raise(claim, rows)))
  }

  /**
   * Runs `work` in a transaction that commits only if no later holder of the lock has used a guard of this database. No earlier holder can
   * change what `work` reads. After a serialization failure or a deadlock, `work` runs again, up to 10 times in all. A statement that would
   * end the transaction is refused, and so is every statement after `work` has ended.
   *
   * Rejects with a `StaleTokenError` or a `LockLostError` if the lock was lost, a `RefusedError` `TIMEOUT` after `idleMsMax`, what `work`
   * throws, or the library's error. `outcomeOf(error)` is `notDone`, or `unknown` if the connection broke during the commit.
   */
  async transaction<T>(
    claim: FencedClaim,
    work: (transaction: Transaction) => T | PromiseLike<T>,
  ): Promise<T> {
    const rows = new FenceRows(this.#dialect, fencesOf(claim), claim.token)
    assertFunction('work', work, '(transaction) => transaction.query(…)')
    await beforeGuard(claim)
    const last = await retry<T>(async (number) => {
      if (number > 1 || !this.#raised.has(claim)) {
        const raised = await this.#raise(claim, rows)
        // Whatever became of the token, the work has not begun.
        if (raised.outcome !== 'done') return { ...raised, outcome: 'notDone' }
      }
      return await this.#attempt({ work, check: (run) => rows.check(run) })
    })
    // A holder that was frozen for longer than idleMsMax finds its connection closed. The lost lock is what it needs to know.
    if (
      last.outcome === 'notDone' &&
      !(last.error instanceof StaleTokenError) &&
      !mayHaveTakenEffect(last.error)
    )
      claim.assertHeld?.()
    return resultOf(last)
  }

  async #raise(claim: FencedClaim, rows: FenceRows): Promise<TransactionAttempt<void>> {
    const attempt = await this.#attempt<void>({ check: (run) => rows.raise(run) })
    if (attempt.outcome === 'done') this.#raised.add(claim)
    return attempt
  }

  #attempt<T>(plan: TransactionPlan<Transaction, T>): Promise<TransactionAttempt<T>> {
    return new CheckedTransaction(this.#options, plan).run()
  }
}

async function retry<T>(
  action: (number: number) => Promise<TransactionAttempt<T>>,
): Promise<TransactionAttempt<T>> {
  for (let number = 1; ; number++) {
    const attempt = await action(number)
    if (attempt.outcome !== 'notDone' || number === ATTEMPTS_MAX) return attempt
    if (mayHaveTakenEffect(attempt.error)) return attempt
    if (!attempt.mayRepeat && !(attempt.error instanceof MissingFenceError)) return attempt
    await sleep(Math.random() * BACKOFF_MS * 2 ** (number - 1))
  }
}

function resultOf<T>(attempt: TransactionAttempt<T>): T {
  if (attempt.outcome === 'done') return attempt.result
  const { error, outcome } = attempt
  // A rollback does not undo what another call in the work has done.
  if (mayHaveTakenEffect(error)) throw thrownByWork(error)
  throw outcome === 'notDone' && outcomeOf(error) === outcome ? error : withOutcome(error, outcome)
}

/** @throws RefusedError `INVALID` */
export function assertOneOf(option: string, value: string, allowed: readonly string[]): void {
  if (!allowed.includes(value))
    throw new RefusedError('INVALID', `${option} is ${value}; give '${allowed.join("' or '")}'`)
}
