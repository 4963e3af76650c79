import assert from 'node:assert/strict'
import { it } from 'node:test'
import { PausePoint } from '../guards/pause-point.js'
import { type Databases, LEVELS, libraryOf, withState } from './databases.js'
import { STALE, WRITE } from './procedure-suite.js'

const OLD_SNAPSHOT = withState('40001', /^40001.* before any read/)
const COUNT = 'select count(*) from log'

/** How the procedure for MySQL treats the snapshot of its caller. Snapshot isolation is the default from MariaDB 11.6. */
export function snapshotSuite(databases: Databases, hasSnapshotIsolation: boolean): void {
  async function open() {
    const url = await databases.installed()
    const admin = await databases.open(url)
    const set = (value: boolean) => admin.run(`set global innodb_snapshot_isolation = ${value}`)
    const isMariadb = (await admin.column('select version()'))[0]!.includes('MariaDB')
    if (isMariadb) await set(hasSnapshotIsolation)
    const library = await libraryOf(url)
    const [next, old] = [await databases.open(url), await databases.open(url)]
    async function close(): Promise<void> {
      await library[Symbol.asyncDispose]()
      if (isMariadb) await admin.run('set global innodb_snapshot_isolation = default')
    }
    return { next, old, guard: library.guard(), [Symbol.asyncDispose]: close }
  }

  it('refuses a snapshot that has missed a commit, also of a guard, and of a token that it has seen', async () => {
    await using database = await open()
    const { next, old, guard } = database
    const claims = new Map()
    const ways = {
      procedure: (name: string) => old.fenced(name, 5, WRITE),
      guard(name: string) {
        if (!claims.has(name)) claims.set(name, { names: [name], token: 5 })
        return guard.transaction(claims.get(name), (run) => run(WRITE))
      },
    }
    for (const [way, commit] of Object.entries(ways))
      for (const name of [`${way}/new`, `${way}/seen`, `${way}/seen#1`, `${way}/seen`.padEnd(528, 'x')]) {
        if (name.includes('seen')) await commit(name)
        await next.begin('repeatable read')
        const before = await next.column(COUNT)
        await commit(name)
        await assert.rejects(next.fence(name, 6), OLD_SNAPSHOT, name)
        await assert.rejects(next.run(WRITE), withState('25006'))
        await next.run('rollback')
        await next.begin('repeatable read')
        await next.fence(name, 6)
        assert.deepEqual(await next.column(COUNT), [String(Number(before) + 1)])
        await next.run('commit')
      }
  })

  it('accepts an earlier read that has missed nothing, and several calls for a name', async () => {
    await using database = await open()
    const { next, old } = database
    await old.fenced('stored', 5)
    for (const level of LEVELS) {
      await next.begin(level)
      await next.run(COUNT)
      await old.fenced('unrelated', 5)
      for (const name of ['stored', level, 'stored', level]) await next.fence(name, 6)
      await next.run('commit')
    }
  })

  it('refuses a second call after a commit that its first has missed, but not at "read committed"', async () => {
    await using database = await open()
    const { next, old } = database
    for (const level of ['read committed', 'repeatable read'] as const) {
      await next.begin(level)
      await next.fence('a', 6)
      await old.fenced(level, 5, WRITE)
      if (level === 'read committed') await next.fence(level, 6)
      else await assert.rejects(next.fence(level, 6), OLD_SNAPSHOT)
      await next.run('commit')
    }
  })

  it('refuses no call that comes first, while new names are stored side by side', async () => {
    await using database = await open()
    for (const level of LEVELS)
      await Promise.all(
        [database.next, database.old].map(async (session, k) => {
          for (let round = 0; round < 10; round++) {
            await session.begin(level)
            for (const name of [`${level}/${round}/${k}`, `${level}/${round}/${k}/b`])
              await session.fence(name, 1)
            await session.run('commit')
          }
        }),
      )
  })

  it('keeps the tokens of a table that has no counters', async () => {
    await using database = await open()
    await database.old.run(`insert into lockkeeper_fences values ('a', 5), ('b', 5)`)
    await assert.rejects(database.next.fenced('a', 4), STALE)
    await database.next.fenced('a', 5)
    await assert.rejects(database.guard.raise({ names: ['b'], token: 4 }), { fence: 'b' })
    await database.guard.raise({ names: ['b'], token: 5 })
  })

  it('lets a guard commit although its holder has committed since its snapshot', async () => {
    await using database = await open()
    const [held, pause] = [{ names: ['a'], token: 5 }, new PausePoint()]
    const slow = database.guard.transaction(held, async (run) => {
      await run(COUNT)
      await pause.wait()
      await run(WRITE)
    })
    await pause.reached
    await database.guard.transaction(held, (run) => run(WRITE))
    pause.resume()
    await slow
    assert.deepEqual(await database.old.column(COUNT), ['2'])
  })
}
