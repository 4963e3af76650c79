import { quote, RefusedError } from '../../errors.js'
import { type Fence, StaleTokenError } from '../fence.js'
import type { RunStatement } from './checked-transaction.js'
import type { Dialect } from './dialects.js'
import { countTransaction, type MysqlServer } from './mysql-counters.js'

/** A stored token has disappeared, so an earlier holder may have written since. */
export class MissingFenceError extends RefusedError {
  constructor(name: string) {
    super(
      'CONFLICT',
      `the token of ${quote([name])} is missing from lockkeeper_fences; try again, and do not delete rows that are in use`,
    )
  }
}

/** The rows of one claim in `lockkeeper_fences`. Call each method in an open transaction. */
export class FenceRows {
  readonly #dialect: Dialect
  readonly #fences: readonly Fence[]
  readonly #token: number
  readonly #keys: readonly string[]

  constructor(dialect: Dialect, fences: readonly Fence[], token: number) {
    this.#dialect = dialect
    this.#fences = fences
    this.#token = token
    this.#keys = fences.flatMap(({ name, kinds }) => (kinds ? [name, kinds.own, kinds.other] : [name])).sort()
  }

  async raise(run: RunStatement, mysql: MysqlServer | undefined): Promise<void> {
    if (this.#keys.length > this.#fences.length) await this.#copyOldTokens(run)
    const keys = this.#fences.flatMap(({ name, kinds }) => (kinds ? [name, kinds.own] : [name]))
    await this.#store(run, keys, this.#token)
    await this.check(run, mysql)
  }

  /**
   * Resolves only if each fence has exactly this token, and leaves the rows locked. Rejects with a
   * `StaleTokenError` or a `MissingFenceError`.
   */
  async check(run: RunStatement, mysql: MysqlServer | undefined): Promise<void> {
    this.#compare(await this.#read(run))
    if (mysql !== undefined) await run(countTransaction(this.#fences, mysql))
  }

  /** Acts like `check`, but locks and writes nothing. */
  async assertVisible(run: RunStatement): Promise<void> {
    this.#compare(await this.#read(run, ''))
  }

  #compare(stored: ReadonlyMap<string, number>): void {
    const stale = this.#fences.find((fence) => tokenOf(fence, stored) > this.#token)
    if (stale !== undefined) throw new StaleTokenError(stale.name, this.#token)
    const missing = this.#fences.find((fence) => tokenOf(fence, stored) !== this.#token)
    if (missing !== undefined) throw new MissingFenceError(missing.name)
  }

  /**
   * Copies a token written by the stored procedure to both the lock's row and the permit's row. See `Fence`.
   */
  async #copyOldTokens(run: RunStatement): Promise<void> {
    await this.#store(run, this.#keys, 0)
    const stored = await this.#read(run)
    for (const { name, kinds } of this.#fences) {
      const token = stored.get(name) ?? 0
      if (kinds && token > Math.max(stored.get(kinds.own) ?? 0, stored.get(kinds.other) ?? 0))
        await this.#store(run, [kinds.own, kinds.other], token)
    }
  }

  #store(run: RunStatement, keys: readonly string[], token: number): Promise<unknown> {
    const rows = keys.map((key) => `(${this.#literal(key)}, ${token})`)
    return run(
      `insert into lockkeeper_fences (name, token) values ${rows.join()} ${this.#dialect.keepGreater(token)}`,
    )
  }

  async #read(run: RunStatement, locking = this.#dialect.lockRows): Promise<Map<string, number>> {
    const keys = this.#keys.map((key) => this.#literal(key)).join()
    const rows = await run(
      `select name, token from lockkeeper_fences ${this.#dialect.indexHint ?? ''} where name in (${keys}) order by name ${locking}`,
    )
    if (!Array.isArray(rows)) throw unreadable()
    return new Map(rows.map(toEntry))
  }

  #literal(key: string): string {
    return this.#dialect.text(Buffer.from(key).toString('hex'))
  }
}

/** Returns the greatest token that holders of this fence have stored, or NaN if a row is missing. */
function tokenOf({ name, kinds }: Fence, stored: ReadonlyMap<string, number>): number {
  const at = (key: string): number => stored.get(key) ?? Number.NaN
  if (kinds === undefined) return at(name)
  const [shared, own, other] = [at(name), at(kinds.own), at(kinds.other)]
  if (!(shared >= own && shared >= other)) return Number.NaN
  return shared > other ? shared : own
}

/** Accepts several shapes, because pool options can make a row an array, nest it, or rename its columns. */
function toEntry(row: unknown): [name: string, token: number] {
  const columns = Object(row)
  const [name, token] =
    'name' in columns && 'token' in columns ? [columns.name, columns.token] : valuesOf(row)
  const isName = typeof name === 'string' || name instanceof Uint8Array
  if (!isName || !/^\d+$/.test(String(token))) throw unreadable()
  return [Buffer.from(name).toString(), Number(token)]
}

function valuesOf(value: unknown): unknown[] {
  const isNested = typeof value === 'object' && value !== null && !(value instanceof Uint8Array)
  return isNested ? Object.values(value).flatMap(valuesOf) : [value]
}

function unreadable(): RefusedError {
  return new RefusedError(
    'INVALID',
    'the guard cannot read the name and the token in the rows of lockkeeper_fences; give it a pool that does not convert text and integers',
  )
}
