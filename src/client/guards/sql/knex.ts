import { behindGate } from './behind-gate.js'
import { type PostgresClient, tolerateDisconnect } from './drivers.js'
import { type OrmGuardOptions, ormGuard, type PooledConnection, rowsOf, thenRelease } from './orm-guard.js'
import type { IsolationLevel, TransactionWork } from './sql-driver.js'
import type { SqlGuard } from './sql-guard.js'

interface KnexInstance<Transaction> {
  transaction(
    work: TransactionWork<Transaction>,
    config?: { isolationLevel?: IsolationLevel; connection?: unknown },
  ): Promise<unknown>
  readonly client: {
    acquireConnection(): PromiseLike<unknown>
    destroyRawConnection(connection: unknown): PromiseLike<unknown>
    releaseConnection(connection: unknown): unknown
  }
}

/**
 * A guard for a Knex instance, which may use the application's `connectionPool`. The work gets a Knex
 * transaction.
 */
export function knexGuard<
  Transaction extends { raw(sql: string): PromiseLike<unknown>; isCompleted(): boolean },
>(knex: KnexInstance<Transaction>, options: OrmGuardOptions): SqlGuard<Transaction> {
  return ormGuard(options, {
    keepsConnection: true,
    async gatedTransaction(gate, work, isolationLevel) {
      const connection = (await knex.client.acquireConnection()) as PooledConnection & PostgresClient
      // Knex handles error events only on the connections that it opened itself.
      if ('off' in connection) tolerateDisconnect(connection)
      // Knex calls the work even if `begin` failed. Skip the work then, or its error would hide that of
      // `begin`.
      const ifBegun = async (transaction: Transaction) =>
        transaction.isCompleted() ? undefined : await work(transaction)
      await thenRelease(
        gate,
        () =>
          knex.transaction(ifBegun, {
            connection: behindGate(connection, gate),
            ...(isolationLevel && { isolationLevel }),
          }),
        async (isReusable) => {
          if (!isReusable) await discard(connection, knex.client)
          knex.client.releaseConnection(connection)
        },
      )
    },
    query: async (transaction, sql) => rowsOf(await transaction.raw(sql), options),
  })
}

async function discard(connection: PooledConnection, client: KnexInstance<never>['client']): Promise<void> {
  keepOutOf(Object(client).pool, connection)
  try {
    // With the application's mysql2 pool, `destroyRawConnection` would release the connection without closing
    // it.
    await (connection.destroy === undefined ? client.destroyRawConnection(connection) : connection.destroy())
  } catch {
    // Ignore the error of a connection that is already closed, so that it does not hide the outcome.
  }
}

/** The connections that a guard has closed, for each tarn pool. */
const discarded = new WeakMap<object, WeakSet<object>>()

/**
 * Keeps a tarn pool from reusing a closed connection. Tarn relies on `validate`, which the application may
 * not have configured.
 */
function keepOutOf(pool: { validate?(connection: object): unknown } | undefined, connection: object): void {
  if (pool?.validate === undefined) return
  const closed = discarded.get(pool) ?? new WeakSet()
  closed.add(connection)
  if (discarded.has(pool)) return
  discarded.set(pool, closed)
  const validate = pool.validate.bind(pool)
  pool.validate = (each) => !closed.has(each) && validate(each)
}
