import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { it } from 'node:test'
import { blocksOf } from '../../support/pages.js'
import { type Databases, libraryOf, PAGE, type SqlSession, withState } from './databases.js'

const UNFENCED = withState('LK002', /call lockkeeper_fence first/)
const TABLES = `
  create table accounts (id int primary key, balance int default 0); insert into accounts values (7), (8);
  create table payouts (cents int)`

const trigger = (table: string, args: string, when = 'after', level = 'row') =>
  `drop trigger if exists fenced on ${table};
   create trigger fenced ${when} insert or update or delete on ${table}
   for each ${level} execute function lockkeeper_require_fence(${args})`

/** The tests of lockkeeper_require_fence, which begin with the triggers of the page. */
export function triggerSuite(databases: Databases): void {
  async function withTriggers(): Promise<[SqlSession, string]> {
    const url = await databases.installed()
    const session = await databases.open(url)
    await session.run(TABLES)
    for (const { code } of blocksOf(PAGE, { heading: 'Refuse a writer that has no lock' }))
      await session.run(code)
    return [session, url]
  }

  it("lets a row change only in a transaction that has fenced the row's lock", async () => {
    const [session] = await withTriggers()
    for (const sql of [
      'update accounts set balance = 1 where id = 7',
      'insert into accounts values (7) on conflict (id) do update set balance = 2',
      'delete from accounts where id = 7',
      'insert into accounts values (7, 3)',
    ]) {
      await assert.rejects(session.run(sql), UNFENCED)
      for (const name of ['accounts/8', 'accounts/77', 'accounts/', 'old/accounts/7'])
        await assert.rejects(session.fenced(name, 1, sql), UNFENCED)
      await session.fenced('accounts/7', 1, sql)
    }
    assert.deepEqual(await session.column('select balance from accounts order by id'), ['3', '0'])
  })

  it('needs the lock of every row, and both locks of a row whose key changes', async () => {
    const [session] = await withTriggers()
    const also = (id: number) => `call lockkeeper_fence('accounts/${id}', 1)`
    await assert.rejects(session.fenced('accounts/7', 1, 'update accounts set balance = 1'), UNFENCED)
    await session.fenced('accounts/7', 1, also(8), 'update accounts set balance = 1')
    const move = 'update accounts set id = 9 where id = 7'
    for (const name of ['accounts/7', 'accounts/9'])
      await assert.rejects(session.fenced(name, 1, move), UNFENCED)
    await session.fenced('accounts/7', 1, also(9), move)
  })

  it('needs the lock of a whole table, also to truncate it', async () => {
    const [session] = await withTriggers()
    for (const sql of [
      'insert into payouts values (1)',
      'update payouts set cents = 2',
      'truncate payouts',
    ]) {
      await assert.rejects(session.run(sql), UNFENCED)
      await assert.rejects(session.fenced('accounts/7', 1, sql), UNFENCED)
      await session.fenced('payout', 1, sql)
    }
  })

  it('forgets a fence that a rollback to a savepoint or a chained commit has ended', async () => {
    const [session] = await withTriggers()
    for (const end of ['rollback to before', 'commit and chain']) {
      await session.run(`begin; savepoint before; call lockkeeper_fence('payout', 1); ${end}`)
      await assert.rejects(session.run('insert into payouts values (1)'), UNFENCED)
      await session.run('rollback')
    }
  })

  it('covers COPY, partitions and cascades', async () => {
    const [session, url] = await withTriggers()
    await session.run(`
      create table entries (account int references accounts on delete cascade) partition by list (account);
      create table all_entries partition of entries default; insert into entries values (7);
      ${trigger('entries', `'ledger'`)}`)
    const copy = [url, '-X', '-c', 'copy accounts from stdin']
    assert.throws(() => execFileSync('psql', copy, { input: '9\t0\n', stdio: 'pipe' }), /needs the lock/)
    await assert.rejects(session.run('delete from all_entries'), UNFENCED)
    await assert.rejects(session.fenced('accounts/7', 1, 'delete from accounts where id = 7'), /'ledger'/)
  })

  it('keeps the writes as a BEFORE trigger', async () => {
    const [session] = await withTriggers()
    await session.run(trigger('accounts', `'all'`, 'before'))
    const writes = ['insert into accounts values (9)', 'delete from accounts where id = 7']
    await session.fenced('all', 1, ...writes, 'update accounts set balance = id')
    assert.deepEqual(await session.column('select balance from accounts order by id'), ['8', '9'])
  })

  it('refuses a key that names no lock', async () => {
    const [session] = await withTriggers()
    await session.run(`create table notes ("Lock Name" text); ${trigger('notes', `'', 'Lock Name'`)}`)
    const insert = (key: string) =>
      session.fenced('a', 1, `call lockkeeper_fence('b', 1)`, `insert into notes values (${key})`)
    for (const key of ['null', `''`, `'a\tb'`, `'a\t\tb'`, `'%'`]) await assert.rejects(insert(key), UNFENCED)
    await assert.rejects(session.run(`insert into notes values ('')`), UNFENCED)
    await insert(`'b'`)
  })

  it('refuses every write if its arguments are wrong', async () => {
    const [session] = await withTriggers()
    for (const [state, args, level] of [
      ['42703', `'accounts/', 'misspelt'`, 'row'],
      ['22023', '', 'row'],
      ['22023', `'accounts/', 'id', 'balance'`, 'row'],
      ['22023', `'accounts/', 'id'`, 'statement'],
    ]) {
      await session.run(trigger('accounts', args, 'after', level))
      await assert.rejects(
        session.fenced('accounts/7', 1, 'delete from accounts where id = 7'),
        withState(state),
      )
    }
  })

  it("passes a guard's transaction only if its work calls the procedure", async () => {
    const [session, url] = await withTriggers()
    await using library = await libraryOf(url)
    for (const [token, isolation] of [
      [1, 'read committed'],
      [2, 'serializable'],
    ] as const) {
      const pay = (call: string) =>
        library.guard({ isolation }).transaction({ names: ['payout'], token }, async (run) => {
          await run(call)
          await run('insert into payouts values (1)')
        })
      await assert.rejects(pay('select 1'), UNFENCED)
      await pay(`call lockkeeper_fence('payout', ${token})`)
    }
    assert.deepEqual(await session.column('select count(*) from payouts'), ['2'])
  })
}
