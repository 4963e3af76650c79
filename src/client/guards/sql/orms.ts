import { AsyncLocalStorage } from 'node:async_hooks'
import { RefusedError } from '../../errors.js'
import { behindGate } from './behind-gate.js'
import { tolerateDisconnect } from './drivers.js'
import { type PrismaInstance, type PrismaTransaction, prismaDriver } from './prisma-driver.js'
import type { GatedDriver, IsolationLevel, TransactionWork } from './sql-driver.js'
import { assertOneOf, SqlGuard, type SqlGuardOptions } from './sql-guard.js'
import type { StatementGate } from './statement-gate.js'

export interface OrmGuardOptions extends SqlGuardOptions {
  /** `mysql` includes MariaDB. */
  readonly dialect: 'postgres' | 'mysql'
}

/** A connection of a pool of pg or mysql2. */
interface PooledConnection {
  release(): void
  end(): unknown
  destroy?(): void
}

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

/** A guard for an instance of Knex. The work gets a Knex transaction. */
export function knexGuard<
  Transaction extends { raw(sql: string): PromiseLike<unknown>; isCompleted(): boolean },
>(knex: KnexInstance<Transaction>, options: OrmGuardOptions): SqlGuard<Transaction> {
  return ormGuard(options, {
    keepsConnection: true,
    async gatedTransaction(gate, work, isolationLevel) {
      const connection = await knex.client.acquireConnection()
      await thenRelease(
        gate,
        () =>
          knex.transaction(work, {
            connection: behindGate(connection, gate),
            ...(isolationLevel && { isolationLevel }),
          }),
        async (isReusable) => {
          if (!isReusable) await knex.client.destroyRawConnection(connection).then(undefined, () => undefined)
          knex.client.releaseConnection(connection)
        },
      )
    },
    query: async (transaction, sql) => rowsOf(await transaction.raw(sql), options),
  })
}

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
  // On a single connection, Drizzle mixes the statements of concurrent transactions: one would commit the unchecked writes of another.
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
        // Each transaction has a session of its own, through which all of its builders send.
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

/** If its `begin` fails, Drizzle never returns the client to the pool of `pg`. This view of the database lets the guard do that. */
function notingClient<Database extends object>(
  database: Database,
  note: (client: PooledConnection) => void,
): Database {
  const { session } = Object(database)
  if (session?.client?.connect === undefined) return database
  const connect = async (): Promise<PooledConnection> => {
    const client = await session.client.connect()
    note(client)
    // Only the guard releases it, even if a later version of Drizzle tries to.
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

/** A guard for a `PrismaClient`. The work gets an interactive transaction, to which the client's `transactionOptions` apply. */
export function prismaGuard<Transaction extends PrismaTransaction>(
  prisma: PrismaInstance<Transaction>,
  options: OrmGuardOptions,
): SqlGuard<Transaction> {
  return ormGuard(options, prismaDriver(prisma))
}

/** What the guard uses of a `QueryRunner` of TypeORM, which asks `connect()` for the connection of each statement. */
interface QueryRunner {
  connect(): Promise<PooledConnection>
  release(): Promise<void>
  readonly manager: unknown
  readonly isReleased: boolean
  readonly dataSource?: { readonly subscribers?: readonly unknown[] }
  readonly broadcaster: { broadcast(event: string, ...args: unknown[]): Promise<void> }
}

/** Has the runner whose subscribers are being notified of the end of its transaction. */
const notifying = new AsyncLocalStorage<QueryRunner>()

/** The statements of these subscribers are not part of the work. They run after it, as they do without a guard. */
function exemptSubscribers(runner: QueryRunner): void {
  if (runner.dataSource?.subscribers?.length === 0) return
  const broadcast = runner.broadcaster.broadcast.bind(runner.broadcaster)
  runner.broadcaster.broadcast = (event, ...args) =>
    /Transaction(Commit|Rollback)$/.test(event)
      ? notifying.run(runner, broadcast, event, ...args)
      : broadcast(event, ...args)
}

/** From now on, only the guard releases the runner. */
async function borrow(
  runner: QueryRunner,
): Promise<{ connection: PooledConnection; release(isReusable: boolean): Promise<void> }> {
  const [connection, releaseReusable] = [await runner.connect(), runner.release.bind(runner)]
  runner.release = async () => undefined
  const release = async (isReusable: boolean): Promise<void> => {
    if (!isReusable) await close(connection)
    await releaseReusable()
  }
  return { connection, release }
}

/** A guard for a `DataSource` of TypeORM. The work gets the `EntityManager` of the transaction. */
export function typeormGuard<Manager extends { query(sql: string): Promise<unknown> }>(
  source: {
    transaction(work: TransactionWork<Manager>): Promise<unknown>
    transaction(level: Uppercase<IsolationLevel>, work: TransactionWork<Manager>): Promise<unknown>
  },
  options: OrmGuardOptions,
): SqlGuard<Manager> {
  if (Object(source).queryRunner !== undefined)
    throw new RefusedError(
      'INVALID',
      'typeormGuard needs a connection for each transaction; pass the DataSource',
    )
  return ormGuard(options, {
    keepsConnection: true,
    async gatedTransaction(gate, work, isolation) {
      // TypeORM would release a runner of its own even if its `begin` is still in progress.
      const own: QueryRunner | undefined = (Object(source).dataSource ?? source).createQueryRunner?.()
      let borrowed = own && (await borrow(own))
      const starter = (own?.manager ?? source) as typeof source
      const begun = async (manager: Manager): Promise<unknown> => {
        const runner: QueryRunner = Object(manager).queryRunner
        borrowed ??= await borrow(runner)
        const { connection } = borrowed
        const view = behindGate(connection, gate)
        runner.connect = async () =>
          notifying.getStore() === runner && !runner.isReleased ? connection : view
        return await work(manager).finally(() => exemptSubscribers(runner))
      }
      const level = isolation?.toUpperCase() as Uppercase<IsolationLevel> | undefined
      await thenRelease(
        gate,
        () => (level === undefined ? starter.transaction(begun) : starter.transaction(level, begun)),
        (isReusable) => borrowed?.release(isReusable),
      )
    },
    query: (manager, sql) => manager.query(sql),
  })
}

/**
 * Runs the transaction of an ORM, and then releases its connection. It is reusable only if the server has confirmed the end of the
 * transaction: while a nested one is still in progress, TypeORM tries to end that one instead.
 */
async function thenRelease(
  gate: StatementGate,
  transaction: () => PromiseLike<unknown>,
  release: (isReusable: boolean) => unknown,
): Promise<void> {
  try {
    await transaction()
    if (gate.sentEnding !== 'commit')
      throw new RefusedError(
        'INVALID',
        'the library did not commit; await nested transactions inside guard.transaction()',
      )
  } finally {
    gate.allow(undefined)
    gate.isCommitUnsent = gate.sentEnding !== 'commit'
    await release(gate.hasEnded && !gate.isDirty)
  }
}

/** The server then rolls back, and the pool drops the connection. */
function close(connection: PooledConnection): unknown {
  return connection.destroy === undefined ? connection.end() : connection.destroy()
}

function ormGuard<Transaction>(
  options: OrmGuardOptions,
  driver: Omit<GatedDriver<Transaction>, 'dialect'>,
): SqlGuard<Transaction> {
  assertOneOf('dialect', options?.dialect, ['postgres', 'mysql'])
  const { dialect, ...rest } = options
  return new SqlGuard({ ...driver, dialect }, rest)
}

/** Knex and Drizzle return the result of `pg` or `mysql2` as it is. */
function rowsOf(result: unknown, { dialect }: OrmGuardOptions): unknown {
  return dialect === 'mysql' ? (result as unknown[])[0] : (result as { rows: unknown }).rows
}
