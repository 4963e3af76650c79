import { after, before } from 'node:test'
import pg from 'pg'
import { DatabaseServer } from '../compatibility/guards/database-server.js'

/** A real PostgreSQL for the tests of one suite, with the table that drivers increment. */
export class CounterDatabase {
  url = ''
  /** The same database behind PgBouncer, if the suite has asked for that. */
  poolerUrl = ''
  pool!: pg.Pool
  #server: DatabaseServer | undefined

  constructor({ hasPooler = false } = {}) {
    before(async () => {
      this.#server = await (hasPooler ? DatabaseServer.pgbouncer() : DatabaseServer.postgres())
      this.url = `${this.#server.directUrl || this.#server.url}?sslmode=disable`
      if (hasPooler) this.poolerUrl = `${this.#server.url}?sslmode=disable`
      this.pool = new pg.Pool({ connectionString: this.url }).on('error', () => undefined)
      await this.pool.query('create table counters (name text primary key, n int not null default 0)')
    })
    after(async () => {
      await this.pool?.end()
      await this.#server?.[Symbol.asyncDispose]()
    })
  }

  async create(name: string): Promise<{ name: string; url: string }> {
    await this.pool.query('insert into counters (name) values ($1)', [name])
    return { name, url: this.url }
  }

  async read(name: string): Promise<number> {
    return (await this.pool.query('select n from counters where name = $1', [name])).rows[0].n
  }
}
