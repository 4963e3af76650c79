import { RefusedError } from '../../errors.js'
import { assertKnown } from '../../known-options.js'
import { behindGate } from './behind-gate.js'
import { endedEarly } from './checked-transaction.js'
import { SqlGuard, type SqlGuardOptions } from './sql-guard.js'

/** The part of a `pg` client that the guard uses. */
export interface PostgresClient {
  query(sql: string): Promise<{ readonly rows: unknown }>
  release(destroy?: boolean): void
  on(event: 'error', listener: () => void): unknown
  off(event: 'error', listener: () => void): unknown
}

/**
 * The part of a `pg` pool that the guard uses. TypeScript infers `Client` only if both overloads are listed.
 */
export interface PostgresPool<Client> {
  readonly totalCount: number
  connect(): Promise<Client>
  connect(callback: never): void
}

/** The part of a `mysql2/promise` connection that the guard uses. */
export interface MysqlConnection {
  query(sql: string): Promise<[rows: unknown, fields: unknown]>
  release(): void
  destroy(): void
}

/** The part of a `better-sqlite3`, `libsql` or `node:sqlite` database that the guard uses. */
export interface SqliteDatabase {
  exec(sql: string): unknown
  prepare(sql: string): { all(): unknown }
}

const ignore = (): void => undefined

/**
 * Keeps the error event of a disconnected `pg` client from crashing the process. The next query still reports
 * the error.
 */
export function tolerateDisconnect(client: Pick<PostgresClient, 'on' | 'off'>): void {
  client.off('error', ignore)
  client.on('error', ignore)
}

/** A guard for a `Pool` of `pg`. Also works through PgBouncer in transaction mode. */
export function postgresGuard<Client extends PostgresClient>(
  pool: PostgresPool<Client>,
  options?: SqlGuardOptions,
): SqlGuard<Client> {
  if (pool?.totalCount === undefined)
    throw new RefusedError('INVALID', 'postgresGuard needs a pool; pass new pg.Pool()')
  return new SqlGuard<Client>(
    {
      dialect: 'postgres',
      query: async (client, sql) => (await client.query(sql)).rows,
      async gatedTransaction(gate, work, isolation) {
        const client = await pool.connect()
        tolerateDisconnect(client)
        await transact({
          run: (sql) => client.query(sql),
          begin: [isolation === undefined ? 'begin' : `begin isolation level ${isolation}`],
          work: () => work(behindGate(client, gate)),
          release: (isBroken) => client.release(isBroken || gate.isDirty),
        })
      },
    },
    options,
  )
}

/**
 * A guard for a pool of `mysql2/promise`, with MySQL or MariaDB. The tables must be transactional (InnoDB).
 */
export function mysqlGuard<Connection extends MysqlConnection>(
  pool: { getConnection(): Promise<Connection> },
  options?: SqlGuardOptions,
): SqlGuard<Connection> {
  if (pool?.getConnection === undefined || 'promise' in pool)
    throw new RefusedError(
      'INVALID',
      "mysqlGuard needs a pool with promises; pass createPool() of 'mysql2/promise'",
    )
  return new SqlGuard<Connection>(
    {
      dialect: 'mysql',
      keepsConnection: true,
      query: async (connection, sql) => (await connection.query(sql))[0],
      async gatedTransaction(gate, work, isolation) {
        const connection = await pool.getConnection()
        await transact({
          run: (sql) => connection.query(sql),
          begin:
            isolation === undefined ? ['begin'] : [`set transaction isolation level ${isolation}`, 'begin'],
          work: () => work(behindGate(connection, gate)),
          release: (isBroken) => (isBroken || gate.isDirty ? connection.destroy() : connection.release()),
        })
      },
    },
    options,
  )
}

/** The last transaction in the queue of each connection. */
const sqliteQueues = new WeakMap<SqliteDatabase, Promise<void>>()

/**
 * A guard for SQLite. Give it its own connection, because other statements would become part of the guard's
 * transactions. The transactions run one at a time, so none may wait for another.
 */
export function sqliteGuard<Database extends SqliteDatabase>(
  database: Database,
  options: Pick<SqlGuardOptions, 'retries'> = {},
): SqlGuard<Database> {
  assertKnown(options, { retries: true })
  const run = async (sql: string) =>
    sql.startsWith('select') ? database.prepare(sql).all() : database.exec(sql)
  return new SqlGuard<Database>(
    {
      dialect: 'sqlite',
      query: async (_view, sql) => {
        if (beginsTransaction(database)) throw endedEarly()
        return await run(sql)
      },
      gatedTransaction(gate, work) {
        // Check before each statement that the transaction is open. Some errors roll it back, and later
        // statements would autocommit.
        const admit = (sql?: string): void => {
          gate.admit(sql)
          if (beginsTransaction(database)) throw gate.fail(endedEarly())
        }
        const watched = () => work(behindGate(database, { admit }))
        // Avoid "begin immediate": it takes the write lock at once, so a holder that freezes while reading
        // would block all writers.
        const done = Promise.resolve(sqliteQueues.get(database)).then(() =>
          transact({ run, begin: ['begin'], work: watched, release: ignore }),
        )
        sqliteQueues.set(database, done.catch(ignore))
        return done
      },
    },
    options,
  )
}

/**
 * Tries to begin a transaction, and returns true if none was open. Some libraries offer no other way to tell.
 */
function beginsTransaction(database: SqliteDatabase): boolean {
  try {
    database.exec('begin')
    return true
  } catch {
    return false
  }
}

interface TransactionSteps {
  run(sql: string): Promise<unknown>
  readonly begin: readonly string[]
  work(): Promise<unknown>
  /** A broken connection may still be in the transaction, and must not be used again. */
  release(isBroken: boolean): void
}

async function transact({ run, begin, work, release }: TransactionSteps): Promise<void> {
  let isBroken = true
  try {
    for (const sql of begin) await run(sql)
    try {
      await work()
      await run('commit')
      isBroken = false
    } catch (error) {
      isBroken = await run('rollback').then(
        () => false,
        () => true,
      )
      throw error
    }
  } finally {
    release(isBroken)
  }
}
