import { behindGate } from './behind-gate.js'
import { type PostgresClient, tolerateDisconnect } from './drivers.js'
import { type OrmGuardOptions, ormGuard, type PooledConnection, rowsOf, thenRelease } from './orm-guard.js'
import type { IsolationLevel, TransactionWork } from './sql-driver.js'
import type { SqlGuard } from './sql-guard.js'

/** What the guard uses of an instance of Knex. */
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

/** A guard for an instance of Knex, also on the application's `connectionPool`. The work gets a Knex transaction. */
export function knexGuard<
  Transaction extends { raw(sql: string): PromiseLike<unknown>; isCompleted(): boolean },
>(knex: KnexInstance<Transaction>, options: OrmGuardOptions): SqlGuard<Transaction> {
  return ormGuard(options, {
    keepsConnection: true,
    async gatedTransaction(gate, work, isolationLevel) {
      const connection = (await knex.client.acquireConnection()) as PooledConnection & PostgresClient
      // Knex listens only to the connections that it has opened itself.
      if ('off' in connection) tolerateDisconnect(connection)
      // Knex calls the work even if `begin` has failed, and the error of the work would hide that one.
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
    // With the application's pool of mysql2, `destroyRawConnection` would only release the connection.
    await (connection.destroy === undefined ? client.destroyRawConnection(connection) : connection.destroy())
  } catch {
    // The connection is closed already, which must not hide the outcome.
  }
}

/** The connections that a guard has closed, for each pool of tarn. */
const discarded = new WeakMap<object, WeakSet<object>>()

/** The pools of the drivers notice a closed connection. A pool of tarn asks only its `validate`, which the application may have left out. */
function keepOutOf(pool: { validate?(connection: object): unknown } | undefined, connection: object): void {
  if (pool?.validate === undefined) return
  const closed = discarded.get(pool) ?? new WeakSet()
  closed.add(connection)
  if (discarded.has(pool)) return
  discarded.set(pool, closed)
  const validate = pool.validate.bind(pool)
  pool.validate = (each) => !closed.has(each) && validate(each)
}
