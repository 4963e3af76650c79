import { RefusedError } from '../../errors.js'
import { tolerateDisconnect } from './drivers.js'
import {
  assertOneOf,
  type IsolationLevel,
  type SqlDriver,
  SqlGuard,
  type SqlGuardOptions,
} from './sql-guard.js'

export interface OrmGuardOptions extends SqlGuardOptions {
  /** `mysql` includes MariaDB. */
  readonly dialect: 'postgres' | 'mysql'
}

type TransactionWork<Transaction> = (transaction: Transaction) => Promise<unknown>

/** The method of Drizzle and Prisma that runs a transaction. */
type RunTransaction<Transaction, Level> = (
  work: TransactionWork<Transaction>,
  config?: { isolationLevel: Level },
) => Promise<unknown>

const PRISMA_LEVELS = {
  'read committed': 'ReadCommitted',
  'repeatable read': 'RepeatableRead',
  serializable: 'Serializable',
} as const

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
    async transaction(work, isolationLevel) {
      const connection = await knex.client.acquireConnection()
      // If the work ends the transaction itself, Knex refuses the statements that restore the settings of the connection.
      let isReusable = true
      const watched = (transaction: Transaction): Promise<unknown> => {
        isReusable = false
        return work(transaction).finally(() => {
          isReusable = !transaction.isCompleted()
        })
      }
      try {
        await knex.transaction(watched, { connection, ...(isolationLevel && { isolationLevel }) })
      } finally {
        if (!isReusable) await knex.client.destroyRawConnection(connection).then(undefined, () => undefined)
        knex.client.releaseConnection(connection)
      }
    },
    query: async (transaction, sql) => rowsOf(await transaction.raw(sql), options),
  })
}

/** A guard for a Drizzle database on a pool of `pg` or `mysql2`. The work gets a Drizzle transaction. */
export function drizzleGuard<Transaction extends { execute(sql: string): PromiseLike<unknown> }>(
  database: { transaction: RunTransaction<Transaction, IsolationLevel>; readonly $client?: unknown },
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
    transaction: (work, isolationLevel) => database.transaction(work, isolationLevel && { isolationLevel }),
    query: async (transaction, sql) => rowsOf(await transaction.execute(sql), options),
  })
}

/** A guard for a `PrismaClient`. The work gets an interactive transaction, to which the client's `transactionOptions` apply. */
export function prismaGuard<Transaction extends { $queryRawUnsafe(sql: string): PromiseLike<unknown> }>(
  prisma: { $transaction: RunTransaction<Transaction, (typeof PRISMA_LEVELS)[IsolationLevel]> },
  options: OrmGuardOptions,
): SqlGuard<Transaction> {
  return ormGuard(options, {
    transaction: (work, isolation) =>
      prisma.$transaction(work, isolation && { isolationLevel: PRISMA_LEVELS[isolation] }),
    query: (transaction, sql) => transaction.$queryRawUnsafe(sql),
  })
}

/** A guard for a `DataSource` of TypeORM. The work gets the `EntityManager` of the transaction. */
export function typeormGuard<Manager extends { query(sql: string): Promise<unknown> }>(
  source: {
    transaction(work: TransactionWork<Manager>): Promise<unknown>
    transaction(level: Uppercase<IsolationLevel>, work: TransactionWork<Manager>): Promise<unknown>
  },
  options: OrmGuardOptions,
): SqlGuard<Manager> {
  return ormGuard(options, {
    keepsConnection: true,
    transaction: (work, isolation) =>
      isolation === undefined
        ? source.transaction(work)
        : source.transaction(isolation.toUpperCase() as Uppercase<IsolationLevel>, work),
    query: (manager, sql) => manager.query(sql),
  })
}

function ormGuard<Transaction>(
  options: OrmGuardOptions,
  driver: Omit<SqlDriver<Transaction>, 'dialect'>,
): SqlGuard<Transaction> {
  assertOneOf('dialect', options?.dialect, ['postgres', 'mysql'])
  const { dialect, ...rest } = options
  return new SqlGuard({ ...driver, dialect }, rest)
}

/** Knex and Drizzle return the result of `pg` or `mysql2` as it is. */
function rowsOf(result: unknown, { dialect }: OrmGuardOptions): unknown {
  return dialect === 'mysql' ? (result as unknown[])[0] : (result as { rows: unknown }).rows
}
