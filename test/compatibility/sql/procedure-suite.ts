import assert from 'node:assert/strict'
import { it } from 'node:test'
import { StaleTokenError } from '../../../src/client/guards/index.js'
import { type Databases, LEVELS, libraryOf, withState } from './databases.js'

export const STALE = withState('LK001', /later holder/)
export const WRITE = 'insert into log values (0, 0)'

/** What the procedure does in every database. */
export function procedureSuite(databases: Databases): void {
  it('accepts an equal or greater token, and refuses a smaller one', async () => {
    const [session] = await databases.sessions(1)
    for (const token of [5, 5, 2 ** 53 - 2, String(2 ** 53 - 1)]) await session.fenced('a', token, WRITE)
    for (const token of [5, 2 ** 53 - 2]) await assert.rejects(session.fenced('a', token, WRITE), STALE)
    assert.deepEqual(await session.column('select count(*) from log'), ['4'])
  })

  it('names the stored token in a refusal', async () => {
    const [session] = await databases.sessions(1)
    await session.fenced('a', '9223372036854775807')
    await assert.rejects(
      session.fenced('a', 4),
      withState('LK001', /stored token 9223372036854775807\. Stop/),
    )
  })

  it('keeps other holders out until the transaction ends, also if the token was stored before', async () => {
    const [holder, other, watcher] = await databases.sessions(3)
    for (const [name, isStored] of Object.entries({ new: false, stored: true })) {
      if (isStored) await holder.fenced(name, 5)
      await holder.begin()
      await holder.fence(name, 5)
      await other.fenced(`${name}/another`, 1)
      const next = other.fenced(name, 6, 'insert into log select count(*), 6 from log')
      await watcher.untilBlocked()
      await holder.run(WRITE)
      await holder.run('commit')
      await next
    }
    assert.deepEqual(await watcher.column('select seen from log where token = 6 order by seen'), ['1', '3'])
  })

  it('counts a token only when it is committed', async () => {
    const [next, old, watcher] = await databases.sessions(3)
    for (const end of ['rollback', 'commit']) {
      await old.fenced(end, 5)
      await next.begin()
      await next.fence(end, 6)
      const late = old.fenced(end, 5).catch((error) => error)
      await watcher.untilBlocked()
      await next.run(end)
      assert.ok(end === 'commit' ? STALE(await late) : (await late) === undefined, end)
    }
  })

  it('refuses a call in autocommit mode at each level, and leaves the session as it was', async () => {
    const [session] = await databases.sessions(1)
    const scope = session.dialect === 'mysql' ? 'session' : 'session characteristics as'
    await session.fenced('a', 5)
    for (const level of LEVELS) {
      await session.run(`set ${scope} transaction isolation level ${level}`)
      await assert.rejects(session.fence('a', 6), withState('25P01', /begin a transaction/))
      await assert.rejects(session.run(`call lockkeeper_fence('a', 6)`), withState('25P01'))
      await session.run(WRITE)
    }
    await session.fenced('a', 5)
  })

  it('stores nothing of a transaction that ignores a refusal', async () => {
    const [session] = await databases.sessions(1)
    await session.fenced('a', 5)
    for (const token of [4, null]) {
      await session.begin()
      await session.run(WRITE)
      await assert.rejects(session.fence('a', token))
      await assert.rejects(session.run(WRITE))
      await session.run('commit')
    }
    await session.run(WRITE)
    assert.deepEqual(await session.column('select count(*) from log'), ['1'])
  })

  it('refuses what is not a name and a token', async () => {
    const [session] = await databases.sessions(1)
    for (const name of [null, '', 'seats#3\tpermit', 'x'.repeat(529), 'ü'.repeat(265)])
      await assert.rejects(session.fenced(name, 1), withState('22023', /name of a lock/))
    for (const token of [null, 0, -1]) await assert.rejects(session.fenced('a', token), withState('22023'))
    for (const token of ['', 'undefined', '9'.repeat(20)]) await assert.rejects(session.fenced('a', token))
    assert.deepEqual(await session.run('select * from lockkeeper_fences'), [])
  })

  it('shares the row of each name with the guard, and no row with another name', async () => {
    const url = await databases.installed()
    const session = await databases.open(url)
    await using library = await libraryOf(url)
    const guard = library.guard()
    const names = [
      'a',
      'A',
      'a ',
      'ä',
      'a\u0308',
      '한',
      '🔒',
      '🔑',
      `'; \\ "%_?$1`,
      '1',
      '01',
      'x'.repeat(512),
    ]
    for (const [k, name] of names.entries()) {
      const token = 1_000 - 10 * k
      await guard.raise({ names: [name], token })
      await assert.rejects(session.fenced(name, token - 1), STALE, name)
      await session.fenced(name, token + 1)
      await assert.rejects(guard.raise({ names: [name], token }), StaleTokenError, name)
    }
  })

  it('fences a permit as NAME#N, together with the guard', async () => {
    const url = await databases.installed()
    const session = await databases.open(url)
    await using library = await libraryOf(url)
    const raise = (token: number) => library.guard().raise({ names: ['seats'], permitNumbers: [3], token })
    await raise(5)
    await assert.rejects(session.fenced('seats#3', 4), STALE)
    await session.fenced('seats#2', 4)
    await session.fenced('seats#3', 6)
    await assert.rejects(raise(5), StaleTokenError)
    await raise(7)
    await assert.rejects(session.fenced('seats#3', 6), STALE)
  })

  it('fences several names in one transaction, and stores no token if one is stale', async () => {
    const [session] = await databases.sessions(1)
    await session.fenced('a', 5, `call lockkeeper_fence('b', 7)`, `call lockkeeper_fence('a', 5)`)
    await assert.rejects(session.fenced('a', 6, `call lockkeeper_fence('b', 6)`), STALE)
    assert.deepEqual(
      await session.column(`select token from lockkeeper_fences where name in ('a', 'b') order by name`),
      ['5', '7'],
    )
  })

  it('is installed on the table of a guard, whose rows and columns stay', async () => {
    const [url, fresh] = [await databases.empty(), await databases.installed()]
    const session = await databases.open(url)
    await using library = await libraryOf(url)
    await library.guard().install()
    await library.guard().raise({ names: ['a'], token: 5 })
    await session.run(databases.file)
    await assert.rejects(session.fenced('a', 4), STALE)
    const columns = `select concat(column_name, ' ', data_type, ' ', coalesce(character_maximum_length, 0), ' ', is_nullable)
      from information_schema.columns where table_name = 'lockkeeper_fences'
      ${session.dialect === 'mysql' ? 'and table_schema = database()' : ''} order by ordinal_position`
    assert.deepEqual(await (await databases.open(fresh)).column(columns), await session.column(columns))
  })

  it('replaces an older procedure', async () => {
    const [session] = await databases.sessions(1)
    await session.fenced('a', 5)
    const body = session.dialect === 'mysql' ? 'begin end' : `language plpgsql as 'begin end'`
    await session.run('drop procedure lockkeeper_fence')
    await session.run(`create procedure lockkeeper_fence(lock_name text, lock_token bigint) ${body}`)
    await session.fenced('a', 4)
    await session.run(databases.file)
    await assert.rejects(session.fenced('a', 4), STALE)
  })

  it('is installed by several processes and a guard at once', async () => {
    const url = await databases.empty()
    const sessions = await Promise.all([1, 2, 3, 4].map(() => databases.open(url)))
    await using library = await libraryOf(url)
    for (let round = 0; round < 6; round++) {
      if (round % 2 === 0) await sessions[0].run('drop table if exists lockkeeper_fences')
      await Promise.all([
        ...sessions.map((session) => session.run(databases.file)),
        library.guard().install(),
      ])
      await sessions[0].fenced('a', 1)
    }
  })

  it('has no character that a tool for migrations takes for a parameter', () => {
    assert.doesNotMatch(databases.file, /[%?{}\\]|:\S/)
  })
}
