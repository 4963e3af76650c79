import { existsSync, readFileSync } from 'node:fs'
import { after, afterEach, before } from 'node:test'
import { createConnection } from 'mysql2/promise'
import pg from 'pg'
import { NEWEST_POSTGRES } from '../../clients/tools.js'
import { LEFT_TO_FULL_RUN } from '../../support/full-run.js'
import { eventually } from '../../support/harness/eventually.js'
import { needs } from '../../support/needs.js'
import { DatabaseServer, NO_MARIADB, NO_MYSQL, NO_POSTGRES } from '../guards/database-server.js'
import { SQL_LIBRARIES } from '../guards/sql-libraries.js'

export const PAGE = 'docs/use/fencing.md'
export const STEP_MS_MAX = 120_000

export interface Engine {
  readonly title: string
  /** The name of its file in clients/sql. */
  readonly dialect: 'postgres' | 'mysql'
  readonly skip: string | false
  start(): Promise<DatabaseServer>
}

export const POSTGRES: Engine = {
  title: 'PostgreSQL',
  dialect: 'postgres',
  skip: NO_POSTGRES || needs('psql'),
  start: () => DatabaseServer.postgres(),
}

export const POSTGRES_ENGINES: readonly Engine[] = [
  POSTGRES,
  {
    title: 'the newest PostgreSQL',
    dialect: 'postgres',
    skip: LEFT_TO_FULL_RUN || (!existsSync(NEWEST_POSTGRES) && 'needs the newest PostgreSQL'),
    start: () => DatabaseServer.postgres(NEWEST_POSTGRES),
  },
]

export const MARIADB: Engine = {
  title: 'MariaDB',
  dialect: 'mysql',
  skip: NO_MARIADB || needs('mariadb'),
  start: () => DatabaseServer.mariadb({ hasSystemTables: true }),
}

export const REAL_MYSQL: Engine = {
  title: 'MySQL',
  dialect: 'mysql',
  skip: LEFT_TO_FULL_RUN || NO_MYSQL,
  start: DatabaseServer.mysql,
}

export const MYSQL_ENGINES: readonly Engine[] = [MARIADB, REAL_MYSQL]

export const LEVELS = ['read uncommitted', 'read committed', 'repeatable read', 'serializable'] as const

/** The SQLSTATE in an error of pg or mysql2. */
export const stateOf = (error): string => error.sqlState ?? error.code

/** For `assert.rejects`. */
export const withState =
  (state: string, message = /./) =>
  (error): boolean =>
    stateOf(error) === state && message.test(error.message)

/** One connection, which looks the same for all engines. */
export class SqlSession {
  private constructor(
    readonly dialect: Engine['dialect'],
    /** Returns the rows of a single statement. */
    readonly run: (sql: string, values?: unknown[]) => Promise<Record<string, unknown>[]>,
    readonly close: () => unknown,
  ) {}

  static async open(url: string): Promise<SqlSession> {
    if (url.startsWith('mysql')) {
      const connection = await createConnection({ uri: url, multipleStatements: true, connectTimeout: 0 })
      connection.on('error', () => undefined)
      const run = async (sql, values) =>
        (await (values ? connection.execute(sql, values) : connection.query(sql)))[0]
      return new SqlSession('mysql', run, () => connection.destroy())
    }
    const client = new pg.Client(url).on('error', () => undefined)
    await client.connect()
    const run = async (sql, values) => (await client.query(sql, values)).rows
    return new SqlSession('postgres', run, () => client.end())
  }

  /** Returns the first value of each row. */
  async column(sql: string): Promise<string[]> {
    return (await this.run(sql)).map((row) => String(Object.values(row)[0]))
  }

  async begin(level: (typeof LEVELS)[number] = 'read committed'): Promise<void> {
    if (this.dialect === 'postgres') await this.run(`begin isolation level ${level}`)
    else await this.run(`set transaction isolation level ${level}; begin`)
  }

  fence(name: unknown, token: unknown): Promise<unknown> {
    return this.run(`call lockkeeper_fence(${this.dialect === 'mysql' ? '?, ?' : '$1, $2'})`, [name, token])
  }

  /** Runs the call and the statements in a transaction of their own. */
  async fenced(name: unknown, token: unknown, ...statements: string[]): Promise<void> {
    await this.begin()
    try {
      await this.fence(name, token)
      for (const sql of statements) await this.run(sql)
    } catch (error) {
      await this.run('rollback')
      throw error
    }
    await this.run('commit')
  }

  /** Resolves when another session of this database waits for a lock. */
  async untilBlocked(): Promise<void> {
    const waiting =
      this.dialect === 'postgres'
        ? `select 1 from pg_stat_activity where datname = current_database() and wait_event_type = 'Lock'`
        : `select 1 from information_schema.processlist where db = database() and state like 'Waiting for table%'
           union select 1 from information_schema.innodb_trx where trx_state = 'LOCK WAIT'`
    await eventually('a session waits', STEP_MS_MAX, async () => {
      // InnoDB refreshes its list only if nobody has read it for 0.1 s.
      if (this.dialect === 'mysql') await this.run('do sleep(0.15)')
      return (await this.run(waiting))[0]
    })
  }
}

/** A server for the tests of one suite. It makes databases, and sessions that it closes after each test. */
export class Databases {
  /** The text of the engine's file. */
  readonly file: string
  readonly #sessions: SqlSession[] = []
  #server: DatabaseServer | undefined
  #count = 0

  constructor(engine: Engine, { isConcurrent = false } = {}) {
    this.file = readFileSync(`clients/sql/${engine.dialect}.sql`, 'utf8')
    const closeSessions = () => Promise.all(this.#sessions.splice(0).map((session) => session.close()))
    before(async () => {
      this.#server = await engine.start()
    })
    if (!isConcurrent) afterEach(closeSessions)
    after(async () => {
      await closeSessions()
      await this.#server?.[Symbol.asyncDispose]()
    })
  }

  /** Returns the URL of a database without tables. */
  async empty(): Promise<string> {
    const url = new URL(this.#server!.url)
    const name = `shop${++this.#count}`
    await (await this.open(url.href)).run(`create database ${name}`)
    url.pathname = name
    return url.href
  }

  /** Returns the URL of a database with the procedure, and with the table `log`. */
  async installed(): Promise<string> {
    const url = await this.empty()
    const session = await this.open(url)
    await session.run(this.file)
    await session.run('create table log (seen int, token bigint)')
    return url
  }

  async open(url: string): Promise<SqlSession> {
    const session = await SqlSession.open(url)
    this.#sessions.push(session)
    return session
  }

  /** Returns sessions of a newly installed database. */
  async sessions(count: number): Promise<SqlSession[]> {
    const url = await this.installed()
    return await Promise.all(Array.from({ length: count }, () => this.open(url)))
  }
}

export function asUser(url: string, username: string): string {
  return Object.assign(new URL(url), { username, password: '' }).href
}

/** The TypeScript guard on a pool of its own. */
export function libraryOf(url: string) {
  return SQL_LIBRARIES[url.startsWith('mysql') ? 'mysql2' : 'pg'](url)
}
