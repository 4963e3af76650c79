/** Each pool has one connection, so the next query meets whatever the guard has left. */
import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { eventually } from '../../support/harness/eventually.js'
import { DatabaseServer, NO_MARIADB, NO_POSTGRES } from './database-server.js'
import { claim } from './frozen-holder.js'
import { type RunSql, SQL_LIBRARIES, type SqlLibrary } from './sql-libraries.js'

const KNEX = ['Knex', 'KnexOnDriverPool', 'KnexOnTarnPool'] as const
const ORMS = [...KNEX, 'Drizzle', 'TypeORM'] as const
const ignore = (): void => undefined

const POSTGRES = {
  start: () => DatabaseServer.postgres(),
  driver: 'pg',
  ownId: 'select pg_backend_pid() as id',
  sessions: 'select pid as id from pg_stat_activity',
  raise: (code: string) => `do $$ begin raise sqlstate '${code}'; end $$`,
  readOnly: ['25006'],
  others: ['0A000', '23505'],
} as const

const MARIADB = {
  start: () => DatabaseServer.mariadb(),
  driver: 'mysql2',
  ownId: 'select connection_id() as id',
  sessions: 'select id from information_schema.processlist',
  raise: (code: string) => `signal sqlstate '0A000' set mysql_errno = ${code}`,
  readOnly: ['1290', '1792', '1836'],
  others: ['1235', '1644'],
} as const

function discardsContract(database: typeof POSTGRES | typeof MARIADB): void {
  let server: DatabaseServer
  let observer: SqlLibrary
  let rows = 0
  before(async () => {
    server = await database.start()
    observer = await SQL_LIBRARIES[database.driver](server.url)
    await observer.run('create table written (id int)')
    await observer.guard().install()
  })
  after(async () => {
    await observer?.[Symbol.asyncDispose]()
    await server?.[Symbol.asyncDispose]()
  })

  const idOf = async (run: RunSql) => Number((await run(database.ownId))[0]!.id)
  const ended = (id: number) =>
    eventually('the server has ended the session', 30_000, async () =>
      (await observer.run(database.sessions)).some((row) => Number(row.id) === id) ? undefined : true,
    )

  async function assertWritable(library: SqlLibrary): Promise<void> {
    const id = ++rows
    await library.run(`insert into written values (${id})`)
    assert.equal((await observer.run(`select id from written where id = ${id}`)).length, 1)
  }

  if (database === POSTGRES)
    it('reports why Knex could not begin the transaction', async () => {
      await using library = await SQL_LIBRARIES.Knex(server.url, { poolSize: 1 })
      await library.run('begin')
      await library.run('select 1 / 0').catch(ignore)
      await assert.rejects(library.guard().transaction(claim(1), ignore), {
        code: '25P02',
        outcome: 'notDone',
      })
      await assertWritable(library)
    })

  for (const name of [database.driver, ...ORMS]) {
    const open = () => SQL_LIBRARIES[name](server.url, { poolSize: 1 })

    it(`closes the connection of ${name} after a read-only error, even one that the work catches`, async () => {
      await using library = await open()
      for (const code of database.readOnly) {
        const id = await idOf(library.run)
        const work = (run: RunSql) => run(database.raise(code)).catch(ignore)
        await library.guard().transaction(claim(1), work).catch(ignore)
        await ended(id)
        await assertWritable(library)
      }
    })

    it(`keeps the connection of ${name} after any other error of the work`, async () => {
      await using library = await open()
      const id = await idOf(library.run)
      for (const code of database.others) {
        const failed = library.guard().transaction(claim(1), async (run) => {
          await run('insert into written values (0)')
          await run(database.raise(code))
        })
        await assert.rejects(failed, { outcome: 'notDone' })
        await assertWritable(library)
      }
      assert.equal(await idOf(library.run), id)
      assert.deepEqual(await observer.run('select id from written where id = 0'), [])
    })
  }

  for (const name of KNEX) {
    it(`loses no later write of ${name} after the work has called rollback(), and admits no stale holder`, async () => {
      await using library = await SQL_LIBRARIES[name](server.url, { poolSize: 1 })
      const id = await idOf(library.run)
      const failed = library.guard().transaction(claim(1, [name]), async (run, transaction) => {
        await run('insert into written values (0)')
        await Object(transaction).rollback(new Error('declined'))
      })
      await assert.rejects(failed, { outcome: 'notDone' })
      await ended(id)
      await assertWritable(library)
      await library.guard().raise(claim(3, [name]))
      await assert.rejects(observer.guard().raise(claim(2, [name])), { name: 'StaleTokenError' })
      assert.deepEqual(await observer.run('select id from written where id = 0'), [])
    })

    it(`goes on with ${name} after the server has ended an idle transaction`, async () => {
      await using library = await SQL_LIBRARIES[name](server.url, { poolSize: 1 })
      const idle = library.guard({ idleMsMax: 1_000 }).transaction(claim(1), async (run) => {
        await ended(await idOf(run))
        await run('select 1')
      })
      await assert.rejects(idle, { code: 'TIMEOUT', outcome: 'notDone' })
      await assertWritable(library)
    })
  }
}

describe('a guard for', { concurrency: true, timeout: 300_000 }, () => {
  describe('PostgreSQL', { skip: NO_POSTGRES, concurrency: 1 }, () => discardsContract(POSTGRES))
  describe('MariaDB', { skip: NO_MARIADB, concurrency: 1 }, () => discardsContract(MARIADB))
})
