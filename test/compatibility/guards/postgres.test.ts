import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import pg from 'pg'
import { DataSource } from 'typeorm'
import { postgresGuard, typeormGuard } from '../../../src/client/guards/index.js'
import { type FencedWork, NotFencedError, provesFenced } from '../../../src/testing/index.js'
import { effort } from '../../support/full-run.js'
import { blocksOf } from '../../support/pages.js'
import { sqlGuardContract } from '../../support/suites/sql-guard.js'
import { DatabaseServer, NO_PGBOUNCER, NO_POSTGRES } from './database-server.js'
import { claim } from './frozen-holder.js'
import { PausePoint } from './pause-point.js'
import { SQL_LIBRARIES } from './sql-libraries.js'

describe('a guard', { concurrency: true }, () => {
  describe('for PostgreSQL', { skip: NO_POSTGRES }, () => {
    const newDatabase = sqlGuardContract(DatabaseServer.postgres, [
      'pg',
      'Knex',
      'Drizzle',
      'Prisma',
      'TypeORM',
      ...effort([], ['KnexOnDriverPool'] as const),
    ])

    it('needs no privilege to create a table that exists', async () => {
      const url = await newDatabase()
      await using owner = await SQL_LIBRARIES.pg(url)
      await owner.run('revoke create on schema public from public; create role shop login')
      await using shop = await SQL_LIBRARIES.pg(url.replace('postgres@', 'shop@'))
      await assert.rejects(shop.guard().install(), /permission denied/)
      await owner.guard().install()
      await owner.run('grant select, insert, update on lockkeeper_fences to shop')
      await shop.guard().install()
      assert.equal(await shop.guard().transaction({ ...claim(1), permitNumbers: [0] }, async () => 7), 7)
    })

    it('refuses a second table of fences, also one that exists, unless it is for a tenant', async () => {
      const url = await newDatabase()
      await using owner = await SQL_LIBRARIES.pg(url)
      await owner.run(`create role billing login; create schema authorization billing;
        create role refunds login; create schema authorization refunds`)
      const as = (role: string, library = 'pg') =>
        SQL_LIBRARIES[library](url.replace('postgres@', `${role}@`))
      await using billing = await as('billing')
      await using refunds = await as('refunds')
      await billing.guard().install()
      for (const name of ['pg', 'Knex', 'Drizzle', 'Prisma', 'TypeORM']) {
        await using library = await as('refunds', name)
        await assert.rejects(library.guard().install(), (error) =>
          /add billing to the search_path of refunds/.test(`${error.message} ${error.cause?.message}`),
        )
      }
      assert.deepEqual(await owner.run(`select to_regclass('refunds.lockkeeper_fences') as t`), [{ t: null }])

      for (const _ of [1, 2]) await refunds.guard({ tablePerSchema: true }).install()
      await billing.guard().install()
      await assert.rejects(refunds.guard().install(), {
        code: '55000',
        message: /tokens of the table in refunds/,
      })

      await billing.guard().raise(claim(5, ['a']))
      await refunds.guard().raise(claim(7, ['a', 'b']))
      await owner.run(blocksOf('docs/use/guards.md').find(({ code }) => code.includes('refunds'))!.code)
      await using restarted = await as('refunds')
      await restarted.guard().install()
      await restarted.guard().raise(claim(9, ['c']))
      for (const name of ['a', 'b', 'c'])
        await assert.rejects(billing.guard().raise(claim(6, [name])), { fence: name })
    })

    it('runs the work at most once more than it has retries', async () => {
      await using library = await SQL_LIBRARIES.pg(await newDatabase())
      await library.guard().install()
      for (const retries of [undefined, 2]) {
        let runs = 0
        const failing = library.guard({ retries }).transaction(claim(1), (run) => {
          runs++
          return run('do $$ begin raise serialization_failure; end $$')
        })
        await assert.rejects(failing, { code: '40001', outcome: 'notDone' })
        assert.equal(runs, 1 + (retries ?? 0))
      }
    })

    it('repeats the storing of a token without retries, because the work has not begun', async () => {
      await using library = await SQL_LIBRARIES.pg(await newDatabase())
      await library.guard().install()
      await library.run(`create sequence attempts;
        create function conflict() returns trigger language plpgsql as
          $$ begin if nextval('attempts') < 3 then raise serialization_failure; end if; return new; end $$;
        create trigger conflict before insert on lockkeeper_fences for each row execute function conflict()`)
      assert.equal(await library.guard().transaction(claim(1), () => 'once'), 'once')
    })

    it('reports a commit that a deferred constraint refuses as not done', async () => {
      await using library = await SQL_LIBRARIES.pg(await newDatabase())
      await library.run('create table payouts (id int unique deferrable initially deferred)')
      await library.guard().install()
      const twice = library.guard().transaction(claim(1), (run) => run('insert into payouts values (1), (1)'))
      await assert.rejects(twice, { code: '23505', outcome: 'notDone' })
    })

    it('lets provesFenced find a write that bypasses the guard, and a read before it', async () => {
      const pool = new pg.Pool({ connectionString: await newDatabase() }).on('error', () => undefined)
      await using _ = { [Symbol.asyncDispose]: () => pool.end() }
      await pool.query('create table payments (token bigint)')
      const guard = postgresGuard(pool)
      await guard.install()
      const read = async () => (await pool.query('select count(*) from payments')).rows
      const pay =
        (bypass?: pg.Pool): FencedWork =>
        (lock, freezePoint) =>
          guard.transaction(lock, async (transaction) => {
            await freezePoint()
            await (bypass ?? transaction).query('insert into payments values ($1)', [lock.token])
          })
      await provesFenced(pay(), { name: 'right', read })
      await assert.rejects(provesFenced(pay(pool), { name: 'wrong', read }), NotFencedError)

      await pool.query('create table accounts as select 1000 as balance')
      const balance = async () => (await pool.query('select balance from accounts')).rows[0].balance
      const readsEarly: FencedWork = async (lock) => {
        const left = (await balance()) - 10
        await guard.transaction(lock, (transaction) =>
          transaction.query('update accounts set balance = $1', [left]),
        )
      }
      await assert.rejects(provesFenced(readsEarly, { name: 'early', read: balance }), /an update was lost/)
    })

    it('calls a transaction() of TypeORM that the application has overridden or patched', async () => {
      const withTenant = (transaction, args) =>
        transaction(...args.slice(0, -1), async (manager) => {
          await manager.query("select set_config('app.tenant', 'acme', true)")
          return await args.at(-1)(manager)
        })
      class TenantSource extends DataSource {
        readonly #inherited = super.transaction.bind(this)
        override transaction = (...args) => withTenant(this.#inherited, args)
      }
      const options = { type: 'postgres', url: await newDatabase(), poolSize: 1 } as const
      const patched = new DataSource(options)
      const original = patched.manager.transaction.bind(patched.manager)
      patched.manager.transaction = (...args) => withTenant(original, args.filter(Boolean))
      for (const source of [new TenantSource(options), patched]) {
        await source.initialize()
        await using _ = { [Symbol.asyncDispose]: () => source.destroy() }
        const guard = typeormGuard(source, { dialect: 'postgres' })
        await guard.install()
        const read = (manager) => manager.query("select current_setting('app.tenant', true) as tenant")
        assert.deepEqual(await guard.transaction(claim(2), read), [{ tenant: 'acme' }])
        await assert.rejects(guard.transaction(claim(1), read), { name: 'StaleTokenError' })
      }
    })

    it('lets the subscribers of TypeORM write before and after the commit', async () => {
      const source = await new DataSource({ type: 'postgres', url: await newDatabase() }).initialize()
      await using _ = { [Symbol.asyncDispose]: () => source.destroy() }
      await source.query('create table events (id serial, name text)')
      const [guard, held] = [typeormGuard(source, { dialect: 'postgres' }), claim(1)]
      await guard.install()
      await guard.raise(held)
      const record = (name: string) => (event) =>
        event.manager.query('insert into events (name) values ($1)', [name])
      source.subscribers.push({
        beforeTransactionCommit: record('before'),
        afterTransactionCommit: record('after'),
      })
      await guard.transaction(held, (manager) => record('work')({ manager }))
      const events = await source.query('select name from events order by id')
      assert.deepEqual(
        events.map(({ name }) => name),
        ['work', 'before', 'after'],
      )
    })

    it('does not take the end of a nested transaction of TypeORM for a commit', async () => {
      const source = await new DataSource({
        type: 'postgres',
        url: await newDatabase(),
        poolSize: 1,
      }).initialize()
      await using _ = { [Symbol.asyncDispose]: () => source.destroy() }
      await source.query('create table payouts (id int)')
      const guard = typeormGuard(source, { dialect: 'postgres' })
      await guard.install()
      const pause = new PausePoint()
      const failed = guard.transaction(claim(1), async (manager) => {
        await manager.query('insert into payouts values (1)')
        void manager.transaction(pause.wait)
        await pause.reached
      })
      await assert.rejects(failed, { outcome: 'notDone' })
      assert.deepEqual(await source.query('select * from payouts'), [])
    })
  })

  describe('for PgBouncer in transaction mode', { skip: NO_PGBOUNCER }, () => {
    sqlGuardContract(
      DatabaseServer.pgbouncer,
      ['pg'],
      effort(['pg', 'PatchedTypeORM'], ['pg', 'Knex', 'Drizzle', 'Prisma', 'TypeORM', 'PatchedTypeORM']),
    )
  })
})
