import type { SqlLibraryName } from './sql-libraries.js'

// biome-ignore lint/suspicious/noExplicitAny: each library has its own type of transaction
type Transaction = any
/** Takes something from a transaction, and returns how to empty the accounts with it. */
type Keep = (tx: Transaction, isMysql: boolean) => (() => unknown) | Promise<() => unknown>

const EMPTY = 'update accounts set balance = 0'

const keeping =
  (take: (tx: Transaction) => unknown, use: (kept: Transaction) => unknown): Keep =>
  (tx) => {
    const kept = take(tx)
    return () => use(kept)
  }

const viaCallback = (send: (callback: (error: unknown) => void) => void) =>
  new Promise<void>((resolve, reject) => send((error) => (error ? reject(error) : resolve())))

/** In an object, because awaiting a builder would run it. */
async function drizzleUpdate(tx: Transaction, isMysql: boolean) {
  const table = await (isMysql
    ? import('drizzle-orm/mysql-core').then(({ mysqlTable, int }) =>
        mysqlTable('accounts', { balance: int() }),
      )
    : import('drizzle-orm/pg-core').then(({ pgTable, integer }) =>
        pgTable('accounts', { balance: integer() }),
      ))
  return { builder: tx.update(table).set({ balance: 0 }) }
}

/** The objects of each library that can send a statement. */
export const KEPT_HANDLES: Record<SqlLibraryName, Record<string, Keep>> = {
  pg: {
    'a bound method': keeping(
      (tx) => tx.query.bind(tx),
      (query) => query({ text: EMPTY }),
    ),
    'a callback': (tx) => () => viaCallback((done) => tx.query(EMPTY, done)),
    'the result of on()': keeping(
      (tx) => tx.once('notice', () => undefined),
      (client) => client.query(EMPTY),
    ),
  },
  mysql2: {
    'a prepared statement': async (tx) => {
      const statement = await tx.prepare(EMPTY)
      return () => statement.execute([])
    },
    'the callback connection': keeping(
      (tx) => tx.connection,
      (core) => viaCallback((done) => core.execute(EMPTY, done)),
    ),
    'a second promise wrapper': keeping(
      (tx) => tx.connection.promise(),
      (wrapper) => wrapper.query(EMPTY),
    ),
  },
  libsql: {
    'a prepared statement': keeping(
      (tx) => tx.prepare(EMPTY),
      (statement) => statement.run(),
    ),
  },
  Knex: {
    'a builder': keeping(
      (tx) => tx('accounts').update({ balance: 0 }),
      (builder) => builder,
    ),
    'a call of the transaction': (tx) => () => tx('accounts').update({ balance: 0 }),
    'the connection': async (tx) => {
      const connection = await tx.client.acquireConnection()
      return () => viaCallback((done) => connection.query(EMPTY, done))
    },
  },
  Drizzle: {
    'a builder': async (tx, isMysql) => {
      const { builder } = await drizzleUpdate(tx, isMysql)
      return () => builder
    },
    'a prepared statement': async (tx, isMysql) => {
      const statement = (await drizzleUpdate(tx, isMysql)).builder.prepare('empty')
      return () => statement.execute()
    },
    'a nested transaction': (tx) =>
      tx.transaction(async (nested: Transaction) => () => nested.execute(EMPTY)),
  },
  Prisma: {
    'a lazy promise': keeping(
      (tx) => tx.$executeRawUnsafe(EMPTY),
      (promise) => promise,
    ),
    'a tagged template': (tx) => () => tx.$executeRaw`update accounts set balance = 0`,
  },
  TypeORM: {
    'a builder': keeping(
      (tx) => tx.createQueryBuilder().update('accounts').set({ balance: 0 }),
      (builder) => builder.execute(),
    ),
    'the query runner': keeping(
      (tx) => tx.queryRunner,
      (runner) => runner.query(EMPTY),
    ),
    'the connection': async (tx) => {
      const connection = await tx.queryRunner.connect()
      return () => viaCallback((done) => connection.query(EMPTY, done))
    },
  },
}

/** The methods with which a library ends its transaction. */
export const ENDING_METHODS: Partial<Record<SqlLibraryName, ((tx: Transaction) => unknown)[]>> = {
  mysql2: [(tx) => tx.commit(), (tx) => tx.beginTransaction()],
  Knex: [(tx) => tx.commit(), (tx) => tx.rollback()],
  TypeORM: [(tx) => tx.queryRunner.commitTransaction()],
}
