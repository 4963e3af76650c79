import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { describe, it } from 'node:test'
import { StaleTokenError } from '../../../src/client/guards/index.js'
import { blocksOf } from '../../support/pages.js'
import { asUser, Databases, libraryOf, PAGE, POSTGRES_ENGINES, withState } from './databases.js'
import { procedureSuite, STALE, WRITE } from './procedure-suite.js'
import { triggerSuite } from './trigger-suite.js'

for (const engine of POSTGRES_ENGINES)
  describe(`lockkeeper_fence in ${engine.title}`, { skip: engine.skip }, () => {
    const databases = new Databases(engine)
    procedureSuite(databases)
    triggerSuite(databases)

    it('cannot be skipped as a part of a query', async () => {
      const [session] = await databases.sessions(1)
      await assert.rejects(session.run(`with unused as (select lockkeeper_fence('a', 1)) select 1`), {
        code: '42809',
      })
    })

    it('takes several statements in one query for a transaction', async () => {
      const [session] = await databases.sessions(1)
      await session.run(`call lockkeeper_fence('a', 5); ${WRITE}`)
      await assert.rejects(session.run(`${WRITE}; call lockkeeper_fence('a', 4)`), STALE)
      assert.deepEqual(await session.column('select count(*) from log'), ['1'])
    })

    for (const level of ['repeatable read', 'serializable'] as const)
      it(`needs a token that was committed before the snapshot at "${level}"`, async () => {
        const [session, other] = await databases.sessions(2)
        async function attempt(token: number, afterSnapshot = async () => {}): Promise<void> {
          await session.begin(level)
          await session.run('select 1')
          await afterSnapshot()
          await session.fence('a', token).finally(() => session.run('commit'))
        }
        const TOO_EARLY = withState('LK003', /read committed/)
        await assert.rejects(attempt(5), TOO_EARLY)
        await assert.rejects(
          attempt(5, () => other.fenced('a', 5)),
          TOO_EARLY,
        )
        await attempt(5)
        await assert.rejects(attempt(6), TOO_EARLY)
        await assert.rejects(
          attempt(5, () => other.fenced('a', 6)),
          withState('40001'),
        )
        await assert.rejects(attempt(5), STALE)
      })

    it('is installed by the command of the page, and commits a token with its sample', async () => {
      const env = { ...process.env, DATABASE_URL: await databases.empty() }
      const command = /^psql .*/m.exec(blocksOf(PAGE, { heading: 'Install it' })[0]!.code)![0]
      for (const _ of [1, 2]) execFileSync('sh', ['-c', command], { env, stdio: 'pipe' })
      const session = await databases.open(env.DATABASE_URL)
      await session.run(`set default_transaction_isolation = 'serializable'`)
      await session.run(blocksOf(PAGE, { heading: 'Isolation levels' })[0]!.code.replace(':token', '5'))
      await session.run(`call lockkeeper_fence('accounts/7', 5); select 1`)
    })

    it('limits the idle time of its transaction, unless a limit is set', async () => {
      const [session] = await databases.sessions(1)
      const limit = () => session.column('show idle_in_transaction_session_timeout')
      for (const [own, fenced] of Object.entries({ 0: '10s', '1h': '1h' })) {
        await session.run(`set idle_in_transaction_session_timeout = '${own}'`)
        await session.begin()
        await session.fence('a', 1)
        assert.deepEqual(await limit(), [fenced])
        await session.run('commit')
        assert.deepEqual(await limit(), [own])
      }
    })

    it('has one row for a name in every client encoding', async () => {
      const [session] = await databases.sessions(1)
      await session.fenced('ä', 5)
      await session.run('set client_encoding = latin1')
      await assert.rejects(session.fenced(Buffer.from('ä', 'latin1'), 4), STALE)
    })

    it('uses one table from every search path, and refuses a path that leads to another', async () => {
      const [session] = await databases.sessions(1)
      const call = (token: number) => session.run(`select 1; call public.lockkeeper_fence('a', ${token})`)
      await call(5)
      await session.run('create schema tenant; set search_path = tenant')
      await session.run(databases.file)
      await assert.rejects(call(4), STALE)
      for (const kind of ['', 'temporary']) {
        await session.run(
          `create ${kind} table lockkeeper_fences (like public.lockkeeper_fences including all)`,
        )
        await assert.rejects(call(5), withState('55000', /second table/))
        await session.run('drop table lockkeeper_fences')
      }
    })

    it("is not installed next to another role's table, and works with it after the remedy", async () => {
      const url = await databases.empty()
      const admin = await databases.open(url)
      await admin.run(`create role shop login; create schema authorization shop;
        create role billing login; grant create on schema public to billing`)
      await using library = await libraryOf(asUser(url, 'shop'))
      await library.guard().install()
      await library.guard().raise({ names: ['a'], token: 5 })
      const billing = await databases.open(asUser(url, 'billing'))
      await assert.rejects(
        billing.run(databases.file),
        withState('55000', /replace every "public\." in this file with "shop\."/),
      )
      assert.deepEqual(await admin.column(`select to_regclass('public.lockkeeper_fences')`), ['null'])

      await admin.run(databases.file.replaceAll('public.', 'shop.'))
      await admin.run('grant usage on schema shop to billing')
      await billing.run('set search_path = shop')
      await assert.rejects(billing.fenced('a', 6), withState('42501'))
      await admin.run('grant select, insert, update on shop.lockkeeper_fences to billing')
      await assert.rejects(billing.fenced('a', 4), STALE)
      await billing.fenced('a', 6)
      await assert.rejects(library.guard().raise({ names: ['a'], token: 5 }), StaleTokenError)
    })

    it("is installed in a migration's transaction, whatever temporary tables there are", async () => {
      const url = await databases.empty()
      const [session, other] = [await databases.open(url), await databases.open(url)]
      await other.run('create temporary table lockkeeper_fences ()')
      await session.run(`begin; ${databases.file} commit`)
      await session.fenced('a', 1)
    })
  })
