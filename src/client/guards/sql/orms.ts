import { RefusedError } from '../../errors.js'
import { behindGate } from './behind-gate.js'
import { tolerateDisconnect } from './drivers.js'
import {
  close,
  type OrmGuardOptions,
  ormGuard,
  type PooledConnection,
  rowsOf,
  thenRelease,
} from './orm-guard.js'
import { type PrismaInstance, type PrismaTransaction, prismaDriver } from './prisma-driver.js'
import type { IsolationLevel, TransactionWork } from './sql-driver.js'
import type { SqlGuard } from './sql-guard.js'

/** A guard for a Drizzle database on a pool of `pg` or `mysql2`. The work gets a Drizzle transaction. */
export function drizzleGuard<Transaction extends { execute(sql: string): PromiseLike<unknown> }>(
  database: {
    transaction(
      work: TransactionWork<Transaction>,
      config?: { isolationLevel: IsolationLevel },
    ): Promise<unknown>
    readonly $client?: unknown
  },
  options: OrmGuardOptions,
): SqlGuard<Transaction> {
  const pool = database.$client as Partial<NodeJS.EventEmitter> | undefined
  // Require a pool: on a single connection, one transaction could commit the unchecked writes of another.
  if (!pool || !('totalCount' in pool || 'getConnection' in pool))
    throw new RefusedError(
      'INVALID',
      'drizzleGuard needs a pool of pg or mysql2; pass drizzle(pool) or drizzle(url)',
    )
  if ('totalCount' in pool) pool.off?.('acquire', tolerateDisconnect).on('acquire', tolerateDisconnect)
  return ormGuard(options, {
    keepsConnection: true,
    gatedTransaction(gate, work, isolationLevel) {
      let connection: PooledConnection | undefined
      const begun = (transaction: Transaction): Promise<unknown> => {
        // Each transaction has its own session, through which all its query builders send their statements.
        const { session } = transaction as { session?: { client?: PooledConnection } }
        connection ??= session?.client === (pool as unknown) ? undefined : session?.client
        if (session && connection) session.client = behindGate(connection, gate)
        return work(transaction)
      }
      const noting =
        'totalCount' in pool ? notingClient(database, (client) => (connection = client)) : database
      return thenRelease(
        gate,
        () => noting.transaction(begun, isolationLevel && { isolationLevel }),
        async (isReusable) => {
          if (connection && !isReusable) await close(connection)
          connection?.release()
        },
      )
    },
    query: async (transaction, sql) => rowsOf(await transaction.execute(sql), options),
  })
}

/**
 * Returns a view of the database that passes each `pg` client to `note`. The guard can then release the
 * client, which Drizzle leaks if `begin` fails.
 */
function notingClient<Database extends object>(
  database: Database,
  note: (client: PooledConnection) => void,
): Database {
  const { session } = Object(database)
  if (session?.client?.connect === undefined) return database
  const connect = async (): Promise<PooledConnection> => {
    const client = await session.client.connect()
    note(client)
    // The wrapper disables `release`, so that only the guard releases the client.
    return behindGate(client, { admit: () => undefined })
  }
  const replacing = (target: object, key: string, value: unknown) =>
    Object.create(target, { [key]: { value } })
  return replacing(
    database,
    'session',
    replacing(session, 'client', replacing(session.client, 'connect', connect)),
  )
}

/**
 * A guard for a `PrismaClient`. The work gets an interactive transaction, to which the client's
 * `transactionOptions` apply.
 */
export function prismaGuard<Transaction extends PrismaTransaction>(
  prisma: PrismaInstance<Transaction>,
  options: OrmGuardOptions,
): SqlGuard<Transaction> {
  return ormGuard(options, prismaDriver(prisma))
}
