import { eventually } from '../../support/harness/eventually.js'
import type { FailingStore } from '../../support/suites/store-failures.js'
import { DatabaseServer } from './database-server.js'
import { SQL_LIBRARIES } from './sql-libraries.js'

/** Two servers with the table `counters`. In a failover, the second gets the rows of the first. */
class SqlStore implements FailingStore {
  readonly requestsOfWrite = [/update counters/, /commit/i]
  readonly failovers: FailingStore['failovers']
  /** The primary comes first. */
  readonly #servers: DatabaseServer[]

  constructor(servers: DatabaseServer[], demotions: Readonly<Record<string, Demotion>>) {
    this.#servers = servers
    this.failovers = Object.entries(demotions).map(([kind, demote]) => [kind, () => this.#failOver(demote)])
  }

  get url(): string {
    return this.#servers[0]!.url
  }

  create(name: string): Promise<unknown> {
    return run(this, `insert into counters values ('${name}', 0)`)
  }

  async count(name: string): Promise<number> {
    return Number((await run(this, `select n from counters where name = '${name}'`))[0]!.n)
  }

  restart(): Promise<void> {
    return this.#servers[0]!.restart()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const server of this.#servers) await server[Symbol.asyncDispose]()
  }

  async #failOver(demote: Demotion): Promise<void> {
    const [old, next] = this.#servers as [DatabaseServer, DatabaseServer]
    await demote(old, next)
    for (const table of ['counters', 'lockkeeper_fences']) {
      const rows = await run(old, `select * from ${table}`)
      const values = rows.map((row) => `('${Object.values(row).join("', '")}')`)
      await run(next, `delete from ${table}`, `insert into ${table} values ${values.join()}`)
    }
    this.#servers.reverse()
  }
}

type Demotion = (old: DatabaseServer, next: DatabaseServer) => Promise<void>

/** A standby lets these connections read, whatever its default level. */
const libraryOf = (url: string) =>
  url.startsWith('mysql')
    ? SQL_LIBRARIES.mysql2(url)
    : SQL_LIBRARIES.pg(
        `${url}?options=${encodeURIComponent('-c default_transaction_isolation=read\\ committed')}`,
      )

/** Returns the rows of the last statement. */
async function run({ url }: { url: string }, ...statements: string[]): Promise<Record<string, unknown>[]> {
  await using library = await libraryOf(url)
  let rows: Record<string, unknown>[] = []
  for (const sql of statements) rows = await library.run(sql)
  return rows
}

async function startTwo(start: () => Promise<DatabaseServer>): Promise<DatabaseServer[]> {
  const servers = [await start(), await start()]
  for (const { url } of servers) {
    await using library = await libraryOf(url)
    await library.run('create table counters (name varchar(99) primary key, n int)')
    await library.guard().install()
  }
  return servers
}

async function setReadOnly(server: DatabaseServer, value: 'on' | 'off'): Promise<void> {
  const setting = 'default_transaction_read_only'
  await run(server, `alter system set ${setting} = ${value}`, 'select pg_reload_conf()')
  const isSet = async () => (await run(server, `show ${setting}`))[0]![setting] === value || undefined
  await eventually('the server has read its settings', 60_000, isSet)
}

export async function postgresStore(): Promise<FailingStore> {
  return new SqlStore(await startTwo(DatabaseServer.postgres), {
    standby: (old) => old.restart([], { 'data/standby.signal': '' }),
    // The connections of the old primary stay open.
    async 'read-only default'(old, next) {
      await run(next, 'select pg_promote()')
      await setReadOnly(old, 'on')
    },
    async 'standby that defaults to serializable'(old, next) {
      await setReadOnly(next, 'off')
      await old.restart(['-c', 'default_transaction_isolation=serializable'], { 'data/standby.signal': '' })
    },
  })
}

export async function mariadbStore(): Promise<FailingStore> {
  return new SqlStore(await startTwo(DatabaseServer.mariadb), {
    'read-only default': (old) => old.restart(['--transaction-read-only']),
  })
}
