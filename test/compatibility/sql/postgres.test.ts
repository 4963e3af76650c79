import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { describe, it } from 'node:test'
import { StaleTokenError } from '../../../src/client/guards/index.js'
import { eventually } from '../../support/harness/eventually.js'
import { blocksOf } from '../../support/pages.js'
import {
  asUser,
  Databases,
  libraryOf,
  PAGE,
  POSTGRES_ENGINES,
  STEP_MS_MAX,
  stateOf,
  withState,
} from './databases.js'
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

    it('takes a limit of a day or more for none, but only if the server has it', async () => {
      const url = await databases.installed()
      const admin = await databases.open(url)
      const SETTING = 'idle_in_transaction_session_timeout'
      async function limitAfter(serverLimit: string, setUp = 'select 1'): Promise<string[]> {
        await admin.run(`alter system set ${SETTING} = '${serverLimit}'`)
        await admin.run('select pg_reload_conf()')
        await eventually(
          'the server has the limit',
          STEP_MS_MAX,
          async () => (await admin.column(`show ${SETTING}`))[0] === serverLimit || undefined,
        )
        const session = await databases.open(url)
        await session.run(`${setUp}; begin; call lockkeeper_fence('a', 1)`)
        return await session.column(`show ${SETTING}`).finally(() => session.run('commit'))
      }
      await using _ = { [Symbol.asyncDispose]: () => limitAfter('0') }
      assert.deepEqual(await limitAfter('86399999ms'), ['86399999ms'])
      assert.deepEqual(await limitAfter('25h'), ['10s'])
      assert.deepEqual(await limitAfter('1d'), ['10s'])
      assert.deepEqual(await limitAfter('1d', `set ${SETTING} = '1d'`), ['1d'])
      await admin.run(`alter database ${new URL(url).pathname.slice(1)} set ${SETTING} = '2d'`)
      assert.deepEqual(await limitAfter('1d'), ['2d'])
    })

    it("keeps the table from the roles of Supabase's API, and from no other", async () => {
      const url = await databases.empty()
      const admin = await databases.open(url)
      const roles = 'anon, authenticated, service_role'
      await admin.run(`create role anon; create role authenticated; create role service_role login;
        alter default privileges grant all on tables to ${roles}`)
      const allowed = () =>
        admin.column(`select rolname from pg_roles where rolname = any(string_to_array('${roles}', ', '))
          and has_table_privilege(oid, 'lockkeeper_fences', 'select, insert, update, delete, truncate') order by 1`)
      await using library = await libraryOf(url)
      await library.guard().install()
      assert.deepEqual(await allowed(), ['service_role'])
      await admin.run(`grant all on lockkeeper_fences to ${roles}`)
      await library.guard().install()
      await using guest = await libraryOf(asUser(url, 'service_role'))
      await guest.guard().install()
      assert.deepEqual(await allowed(), roles.split(', '))
      for (const setUp of ['', 'drop table lockkeeper_fences;']) {
        await admin.run(setUp + databases.file)
        assert.deepEqual(await allowed(), ['service_role'])
      }
    })

    it('gets one table if the guards of several schemas start at once', async () => {
      const url = await databases.empty()
      const admin = await databases.open(url)
      await admin.run(`create schema one; create schema two;
        alter database ${new URL(url).pathname.slice(1)} set default_transaction_isolation = 'repeatable read'`)
      await using one = await libraryOf(`${url}?options=-csearch_path%3Done`)
      await using two = await libraryOf(`${url}?options=-csearch_path%3Dtwo`)
      await admin.run(`begin; select pg_advisory_xact_lock(hashtext('lockkeeper_fences'))`)
      const installs = [one, two].map((each) =>
        each
          .guard()
          .install()
          .then(() => 'installed', stateOf),
      )
      await eventually(
        'both wait',
        STEP_MS_MAX,
        async () => (await admin.run('select 1 from pg_locks where not granted'))[1],
      )
      await admin.run('commit')
      assert.deepEqual((await Promise.all(installs)).sort(), ['55000', 'installed'])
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
