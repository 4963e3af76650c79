import { setImmediate as nextTurn } from 'node:timers/promises'
import {
  drizzleGuard,
  type FencedClaim,
  knexGuard,
  mysqlGuard,
  postgresGuard,
  prismaGuard,
  type SqlGuard,
  type SqlGuardOptions,
  sqliteGuard,
  typeormGuard,
} from '../../../src/client/guards/index.js'

export type RunSql = (sql: string) => Promise<Record<string, unknown>[]>

/** A guard whose transactions look the same for every library. */
export interface UniformGuard extends Pick<SqlGuard<unknown>, 'install' | 'raise'> {
  transaction<T>(claim: FencedClaim, work: (run: RunSql, transaction: unknown) => Promise<T>): Promise<T>
}

export interface SqlLibrary extends AsyncDisposable {
  guard(options?: SqlGuardOptions): UniformGuard
  /** Outside of any guard. */
  readonly run: RunSql
}

interface PoolOptions {
  readonly poolSize?: number
  readonly useTextProtocol?: boolean
}

async function typeorm(
  url: string,
  { poolSize = 10 }: PoolOptions = {},
  patch?: (source) => void,
): Promise<SqlLibrary> {
  const { DataSource } = await import('typeorm')
  const dialect = dialectOf(url)
  const source = await new DataSource({ type: dialect, url, poolSize }).initialize()
  patch?.(source)
  return library(
    source.manager,
    (options) => typeormGuard(source, { ...options, dialect }),
    (on, sql) => on.query(sql),
    () => source.destroy(),
  )
}

async function knexOf(url: string, pooling: object, closePool?: () => unknown): Promise<SqlLibrary> {
  const dialect = dialectOf(url)
  const knex = (await import('knex')).default({
    client: dialect === 'mysql' ? 'mysql2' : 'pg',
    log: { warn: () => undefined },
    ...pooling,
  })
  return library(
    knex,
    (options) => knexGuard(knex, { ...options, dialect }),
    (on, sql) => on.raw(sql).then((result) => result.rows ?? result[0]),
    () => knex.destroy().then(closePool),
  )
}

function library<Pool, Transaction>(
  pool: Pool,
  guardOf: (options: SqlGuardOptions) => SqlGuard<Transaction>,
  query: (on: Pool | Transaction, sql: string) => unknown,
  close: () => unknown,
): SqlLibrary {
  const runOn = (on: Pool | Transaction) => (async (sql) => await query(on, sql)) as RunSql
  return {
    run: runOn(pool),
    guard(options) {
      const guard = guardOf({ idleMsMax: 120_000, ...options })
      return {
        install: () => guard.install(),
        raise: (claim) => guard.raise(claim),
        transaction: (claim, work) =>
          guard.transaction(claim, (transaction) => work(runOn(transaction), transaction)),
      }
    },
    [Symbol.asyncDispose]: async () => void (await close()),
  }
}

const dialectOf = (url: string) => (url.startsWith('mysql') ? 'mysql' : 'postgres')

async function postgresPool(connectionString: string, max: number) {
  const { Pool } = await import('pg')
  // end() resolves before the connections are closed, so they may still notice that the server stops.
  return new Pool({ connectionString, max }).on('error', () => undefined)
}

/** Each is imported when it is used, so that a holder starts quickly. No guard has a type argument: they must be inferred. */
export const SQL_LIBRARIES = {
  async pg(url, { poolSize = 10 }: PoolOptions = {}) {
    const pool = await postgresPool(url, poolSize)
    return library(
      pool,
      (options) => postgresGuard(pool, options),
      async (on, sql) => (await on.query(sql)).rows,
      () => pool.end(),
    )
  },

  async mysql2(url, { poolSize = 10 }: PoolOptions = {}) {
    const pool = (await import('mysql2/promise')).createPool({ uri: url, connectionLimit: poolSize })
    return library(
      pool,
      (options) => mysqlGuard(pool, options),
      async (on, sql) => (await on.query(sql))[0],
      () => pool.end(),
    )
  },

  async libsql(path) {
    const { default: Database } = await import('libsql')
    const database = new Database(path, { timeout: 0 })
    database.exec('pragma journal_mode = wal; pragma synchronous = off')
    return library(
      database,
      ({ retries } = {}) => sqliteGuard(database, { retries }),
      (on, sql) => (sql.startsWith('select') ? on.prepare(sql).all() : on.exec(sql)),
      () => database.close(),
    )
  },

  Knex: (url, { poolSize = 10 }: PoolOptions = {}) =>
    knexOf(url, { connection: url, pool: { min: 0, max: poolSize } }),

  /** The application has given Knex its own pool of pg or mysql2. */
  async KnexOnDriverPool(url, { poolSize = 10 }: PoolOptions = {}) {
    const connectionPool =
      dialectOf(url) === 'mysql'
        ? (await import('mysql2/promise')).createPool({ uri: url, connectionLimit: poolSize })
        : await postgresPool(url, poolSize)
    return await knexOf(url, { connectionPool }, () => connectionPool.end())
  },

  /** The application has given Knex its own pool of tarn, which validates no connection. */
  async KnexOnTarnPool(url, { poolSize = 10 }: PoolOptions = {}) {
    const create = async () => {
      if (dialectOf(url) === 'mysql')
        return (await import('mysql2')).createConnection(url).on('error', () => undefined)
      const client = new (await import('pg')).Client(url)
      await client.connect()
      return client
    }
    const destroy = (connection) => new Promise((resolve) => connection.end(resolve))
    const connectionPool = new (await import('knex')).default.KnexPool({
      create,
      destroy,
      min: 0,
      max: poolSize,
    })
    return await knexOf(url, { connectionPool }, () => connectionPool.destroy())
  },

  async Drizzle(url, { poolSize = 10 }: PoolOptions = {}) {
    const dialect = dialectOf(url)
    if (dialect === 'mysql') {
      const pool = (await import('mysql2/promise')).createPool({ uri: url, connectionLimit: poolSize })
      const db = (await import('drizzle-orm/mysql2')).drizzle(pool)
      return library(
        db,
        (options) => drizzleGuard(db, { ...options, dialect }),
        async (on, sql) => (await on.execute(sql))[0],
        () => pool.end(),
      )
    }
    const db = (await import('drizzle-orm/node-postgres')).drizzle(await postgresPool(url, poolSize))
    return library(
      db,
      (options) => drizzleGuard(db, { ...options, dialect }),
      async (on, sql) => (await on.execute(sql)).rows,
      () => db.$client.end(),
    )
  },

  async Prisma(url, { poolSize = 10, useTextProtocol = false }: PoolOptions = {}) {
    const prisma = (await import('./prisma-client.js')).prismaClient(url, useTextProtocol, poolSize)
    return library(
      prisma,
      (options) => prismaGuard(prisma, { ...options, dialect: dialectOf(url) }),
      (on, sql) => on.$queryRawUnsafe(sql),
      () => prisma.$disconnect(),
    )
  },

  TypeORM: (url, options?: PoolOptions) => typeorm(url, options),

  /** The application has replaced `transaction()`, as a library for tenants or retries does. */
  PatchedTypeORM: (url, options?: PoolOptions) =>
    typeorm(url, options, (source) => {
      const original = source.transaction.bind(source)
      source.transaction = async (...args) => {
        await nextTurn()
        return await original(...args)
      }
    }),
} satisfies Record<string, (url: string, options?: PoolOptions) => Promise<SqlLibrary>>

export type SqlLibraryName = keyof typeof SQL_LIBRARIES
