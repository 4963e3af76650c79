import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { describe, it } from 'node:test'
import { StaleTokenError } from '../../../src/client/guards/index.js'
import { blocksOf } from '../../support/pages.js'
import { MYSQL } from '../guards/database-server.js'
import { asUser, Databases, libraryOf, MYSQL_ENGINES, PAGE, REAL_MYSQL, withState } from './databases.js'
import { procedureSuite, STALE, WRITE } from './procedure-suite.js'
import { snapshotSuite } from './snapshot-suite.js'

const READ_ONLY = withState('25006')

for (const engine of MYSQL_ENGINES)
  describe(`lockkeeper_fence in ${engine.title}`, { skip: engine.skip }, () => {
    const databases = new Databases(engine)
    procedureSuite(databases)

    it('works in a session without autocommit, whatever ends its transactions', async () => {
      const [session] = await databases.sessions(1)
      await session.run('set autocommit = 0, completion_type = 2')
      await session.fence('a', 5)
      await session.run('commit no release')
      await assert.rejects(session.fence('a', 4), STALE)
      await assert.rejects(session.run(WRITE), READ_ONLY)
      await session.run('rollback no release')
      await session.run(WRITE)
    })

    it('begins the message of a refusal with its SQLSTATE', async () => {
      const [session] = await databases.sessions(1)
      await session.fenced('a', 5)
      await assert.rejects(session.fenced('a', 4), { message: /^LK001/ })
    })

    it('stores nothing of a transaction that ignores a timeout', async () => {
      const [holder, waiter] = await databases.sessions(2)
      await holder.begin()
      await holder.fence('a', 5)
      await waiter.run(`set innodb_lock_wait_timeout = 1; begin; ${WRITE}`)
      await assert.rejects(waiter.fence('a', 6), { errno: 1205 })
      await assert.rejects(waiter.run(WRITE), READ_ONLY)
      await waiter.run('commit')
      assert.deepEqual(await waiter.run('select * from log'), [])
    })

    it('stores nothing of a transaction that ignores a deadlock', async () => {
      const sessions = await databases.sessions(2)
      for (const [k, session] of sessions.entries()) {
        await session.begin()
        await session.fence(`name ${k}`, 1)
      }
      const calls = await Promise.allSettled(sessions.map((session, k) => session.fence(`name ${1 - k}`, 1)))
      const victim = calls.findIndex(({ status }) => status === 'rejected')
      assert.equal(calls[victim].reason.errno, 1213)
      await assert.rejects(sessions[victim].run(WRITE), READ_ONLY)
    })

    for (const hasSnapshotIsolation of engine === REAL_MYSQL ? [false] : [false, true])
      describe(hasSnapshotIsolation ? 'with innodb_snapshot_isolation' : 'with plain snapshots', () =>
        snapshotSuite(databases, hasSnapshotIsolation),
      )

    it('is pruned by the recipe after a week, with all rows of a name, and without a wait', async () => {
      const url = await databases.installed()
      const [session, holder] = [await databases.open(url), await databases.open(url)]
      await using library = await libraryOf(url)
      const prune = () => session.run(readFileSync('examples/shop/prune-mysql.sql', 'utf8'))
      const age = (hours: number) =>
        session.run(`update lockkeeper_prunings set seen_at = seen_at - interval ${hours} hour`)
      const names = () =>
        session.column(`select replace(name, 'shop/orders/', '') from lockkeeper_fences order by name`)
      await prune()
      await session.fenced('shop/leader', 1)
      await library.guard().raise({ names: ['shop/orders/old'], permitNumbers: [0], token: 2 })
      for (const [k, id] of ['old', 'locked', 'recorded'].entries())
        await session.fenced(`shop/orders/${id}`, 3 + k)
      await prune()
      await library.guard().raise({ names: ['shop/orders/new'], permitNumbers: [0], token: 6 })
      await age(167)
      await prune()
      await assert.rejects(session.fenced('shop/orders/old', 1), STALE)
      await age(1)
      await holder.begin()
      await holder.fence('shop/orders/locked', 4)
      await prune()
      const kept = [
        'new#0',
        'new#0\t',
        'new#0\tlock',
        'new#0\tpermit',
        'recorded',
        'recorded\t',
        'shop/leader',
        'shop/leader\t',
      ]
      assert.deepEqual((await names()).sort(), ['locked', 'locked\t', ...kept])
      await holder.run('commit')
      await prune()
      assert.deepEqual((await names()).sort(), kept)
      await session.fenced('shop/orders/old', 1)
    })

    for (const mode of ['', 'traditional,ansi,no_backslash_escapes'])
      it(`refuses a name in another encoding, with the SQL mode "${mode}"`, async () => {
        const url = await databases.installed()
        await (await databases.open(url)).run(`set sql_mode = '${mode}'; ${databases.file}`)
        await (await databases.open(url)).fenced('ä🔒', 5)
        for (const [charset, name] of Object.entries({ LATIN1_SWEDISH_CI: 'ä', UTF8_GENERAL_CI: 'ä🔒' })) {
          const session = await databases.open(`${url}?charset=${charset}`)
          await assert.rejects(session.fenced(name, 4), withState('22023', /utf8mb4/), charset)
          await session.fenced('a', 1)
        }
      })

    it('works for another role than that of the guard, also after the file has run again', async () => {
      const url = await databases.installed()
      const admin = await databases.open(url)
      await admin.run(`create user shop, billing; grant execute on * to billing;
        grant select, insert, update on lockkeeper_fences to shop`)
      await using library = await libraryOf(asUser(url, 'shop'))
      await library.guard().raise({ names: ['a'], token: 5 })
      const billing = await databases.open(asUser(url, 'billing'))
      await assert.rejects(billing.fenced('a', 6), { errno: 1142 })
      await admin.run(`grant select, insert, update on lockkeeper_fences to billing; ${databases.file}`)
      await assert.rejects(billing.fenced('a', 4), STALE)
      await billing.fenced('a', 6)
      await assert.rejects(library.guard().raise({ names: ['a'], token: 5 }), StaleTokenError)
    })

    it('is installed by the command of the page', async () => {
      const url = await databases.empty()
      const { hostname, port, pathname } = new URL(url)
      const command = /^mysql .*/m.exec(blocksOf(PAGE, { heading: 'Install it' })[0]!.code)![0]
      const login = `--no-defaults -h ${hostname} -P ${port} -uroot`
      const client = engine === REAL_MYSQL ? `${MYSQL}/mysql` : 'mariadb'
      const script = `mysql() { '${client}' ${login} "$@"; }; ${command.replace('shop', pathname.slice(1))}`
      for (const _ of [1, 2]) execFileSync('sh', ['-c', script], { stdio: 'pipe' })
      await (await databases.open(url)).fenced('a', 1)
    })
  })
