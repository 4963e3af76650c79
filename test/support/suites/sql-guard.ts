import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, it } from 'node:test'
import { StaleTokenError } from '../../../src/client/guards/index.js'
import { LockLostError } from '../../../src/client/index.js'
import { outcomeOf } from '../../../src/client/outcome.js'
import { sqlWithdraw } from '../../compatibility/guards/accounts.js'
import type { DatabaseServer } from '../../compatibility/guards/database-server.js'
import { assertRefusesFrozenHolder, claim } from '../../compatibility/guards/frozen-holder.js'
import { PausePoint } from '../../compatibility/guards/pause-point.js'
import { Relay } from '../../compatibility/guards/relay.js'
import {
  SQL_LIBRARIES,
  type SqlLibrary,
  type SqlLibraryName,
  type UniformGuard,
} from '../../compatibility/guards/sql-libraries.js'
import { Served } from '../../unit/client/served.js'
import { assertKeepsPermitsApart } from './permit-fences.js'
import { confinementContract } from './sql-confinement.js'
import { assertSurvivesInterrupts } from './sql-interrupts.js'

const LEVELS = ['read committed', 'repeatable read', 'serializable'] as const

/**
 * What every SQL guard promises, for each of these libraries. Each has a database of its own on one server, so they can run side by side.
 * Returns how to make a further database.
 */
export function sqlGuardContract(
  start: () => Promise<DatabaseServer>,
  names: readonly SqlLibraryName[],
  interrupted = names.filter((name) => name !== 'libsql'),
): () => Promise<string> {
  const served = new Served()
  let server: DatabaseServer
  let count = 0
  before(async () => {
    server = await start()
  })
  after(() => server?.[Symbol.asyncDispose]())
  const newDatabase = async (): Promise<string> => {
    if (names[0] === 'libsql') return server.url
    const name = `shop${++count}`
    await using admin = await SQL_LIBRARIES[names[0]!](server.url)
    await admin.run(`create database ${name}`)
    return server.url.replace(/\w+$/, name)
  }
  for (const name of names)
    describe(name, { timeout: 180_000, concurrency: 1 }, () =>
      contract(name, served, newDatabase, name === names[0]),
    )
  for (const name of interrupted)
    it(`with ${name} reports the truth and leaves its pool clean, wherever it is interrupted`, async () =>
      assertSurvivesInterrupts(name, await newDatabase()))
  return newDatabase
}

/** @param isFirst the first library also runs the tests in which the library plays no part */
function contract(
  name: SqlLibraryName,
  served: Served,
  newDatabase: () => Promise<string>,
  isFirst: boolean,
): void {
  const isSqlite = name === 'libsql'
  let url: string
  let library: SqlLibrary
  /** With connections of its own, as another process has. */
  let other: SqlLibrary
  /** Between `other` and the server. */
  let relay: Relay | undefined
  let guard: UniformGuard
  const balances = async () =>
    (await library.run('select balance from accounts order by id')).map(({ balance }) => Number(balance))
  before(async () => {
    url = await newDatabase()
    relay = isSqlite ? undefined : await Relay.to(url)
    library = await SQL_LIBRARIES[name](url)
    other = await (name === 'Prisma'
      ? SQL_LIBRARIES.Prisma(relay!.url, { useTextProtocol: true })
      : SQL_LIBRARIES[name](relay?.url ?? url))
    guard = library.guard()
    await library.run('create table if not exists accounts (id int primary key, balance int)')
    await guard.install()
  })
  beforeEach(async () => {
    await library.run('delete from lockkeeper_fences')
    await library.run('delete from accounts')
    await library.run('insert into accounts values (1, 100), (2, 100)')
  })
  after(async () => {
    await library?.[Symbol.asyncDispose]()
    await other?.[Symbol.asyncDispose]()
    relay?.[Symbol.dispose]()
  })

  confinementContract(name, () => ({ guard, other, isMysql: url.startsWith('mysql'), balances }))

  if (isFirst) {
    it('refuses the late write of a process that was frozen past its TTL', () =>
      assertRefusesFrozenHolder(served, name, url))

    it('keeps a permit apart from the lock of the same name, next to clients of version 0.1', () =>
      assertKeepsPermitsApart(guard, async (fence, token) => {
        const [row] = await library.run(`select token from lockkeeper_fences where name = '${fence}'`)
        if (Number(row?.token) > token) return false
        await library.run(`delete from lockkeeper_fences where name = '${fence}'`)
        await library.run(`insert into lockkeeper_fences values ('${fence}', ${token})`)
        return true
      }))
  }

  it('refuses the open transaction of a permit after its next holder, but not after a lock', async () => {
    const name = 'n'.repeat(512)
    const permit = (token: number) => ({ names: [name], token, permitNumbers: [65_535] })
    // In SQLite, every write of another connection is a conflict.
    const tolerant = library.guard({ retries: isSqlite ? 1 : 0 })
    await sqlWithdraw(tolerant)(permit(5), 1, () => other.guard().raise(claim(6, [`${name}#65535`])))
    await assert.rejects(
      sqlWithdraw(guard)(permit(5), 1, () => other.guard().raise(permit(7))),
      StaleTokenError,
    )
    assert.deepEqual(await balances(), [99, 100])
  })

  it('creates its table when several processes start at once', async () => {
    await library.run('drop table lockkeeper_fences')
    await Promise.all([library, other, library, other].map((each) => each.guard().install()))
    await guard.raise(claim(1))
  })

  it('accepts the first token and an equal one, and refuses a smaller one, at the top of the range', async () => {
    const token = Number.MAX_SAFE_INTEGER
    await sqlWithdraw(guard)(claim(token), 1)
    await sqlWithdraw(other.guard())(claim(token), 1)
    const stale = guard.transaction(claim(token - 1), () => assert.fail('the work must not run'))
    await assert.rejects(stale, { name: 'StaleTokenError', fence: 'account', token: token - 1 })
    assert.deepEqual(await balances(), [98, 100])
  })

  it('checks every name of a lock, and stores none if one is stale', async () => {
    await guard.raise(claim(9, ['b']))
    await assert.rejects(sqlWithdraw(guard)(claim(8, ['c', 'b', 'a']), 1), { fence: 'b' })
    assert.equal(await sqlWithdraw(guard)(claim(7, ['a', 'c']), 1), 99)
  })

  it('keeps similar names and the permits of a semaphore apart, and takes any text as a name', async () => {
    const names = ['a', 'A', 'a ', 'ä', "'); -- \\ ? $1 :x 🔒", `${'n'.repeat(511)}1`, `${'n'.repeat(511)}2`]
    for (const [k, fence] of names.entries()) {
      await guard.raise(claim(100 - k, [fence]))
      await assert.rejects(guard.raise(claim(1, [fence])), { fence })
    }
    await guard.raise({ ...claim(6), permitNumbers: [1] })
    await guard.raise({ ...claim(5), permitNumbers: [0] })
    await assert.rejects(guard.raise({ ...claim(5), permitNumbers: [0, 1] }), { fence: 'account#1' })
  })

  it('commits nothing if the row of its token is missing, and stores it again for the next transaction', async () => {
    const held = claim(5)
    await guard.raise(held)
    await library.run('delete from lockkeeper_fences')
    await assert.rejects(sqlWithdraw(guard)(held, 1), { code: 'CONFLICT', outcome: 'notDone' })
    assert.equal(await sqlWithdraw(guard)(held, 1), 99)
    await assert.rejects(guard.raise(claim(4)), StaleTokenError)
  })

  it('rolls back if the work throws, and reports that error', async () => {
    const error = Object.assign(new Error('declined'), { code: 5 })
    let runs = 0
    const failing = guard.transaction(claim(1), async (run) => {
      assert.equal(++runs, 1)
      await run('update accounts set balance = 0')
      throw error
    })
    await assert.rejects(failing, (thrown) => thrown === error && outcomeOf(thrown) === 'notDone')
    assert.deepEqual(await balances(), [100, 100])
  })

  for (const isolation of isSqlite ? LEVELS.slice(2) : LEVELS) {
    it(`refuses an open transaction, and the next, once a later holder has begun (${isolation})`, async () => {
      const withdraw = sqlWithdraw(library.guard({ isolation }))
      const held = claim(5)
      const read = () => other.guard({ isolation }).transaction(claim(6), async () => undefined)
      await assert.rejects(withdraw(held, 1, read), StaleTokenError)
      await assert.rejects(withdraw(held, 1), StaleTokenError)
      assert.deepEqual(await balances(), [100, 100])
    })

    it(`loses no update while holders overtake each other (${isolation})`, async () => {
      let token = 0
      let committed = 0
      // At this level, the database may end the transaction of the newest holder for a conflict with a stale one.
      const retries = isolation === 'serializable' ? 9 : 0
      const race = async (each: SqlLibrary): Promise<void> => {
        while (token < (isFirst ? 24 : 6))
          await sqlWithdraw(each.guard({ isolation, retries }))(claim(++token), 1).then(
            () => committed++,
            (error) => assert.ok(error instanceof StaleTokenError, error),
          )
      }
      await Promise.all([library, other, library].map(race))
      assert.ok(committed > 0)
      assert.deepEqual(await balances(), [100 - committed, 100])
    })
  }

  it('repeats a transaction after a serialization failure if it has retries', async () => {
    const held = claim(1)
    const withdraws = [library, other].map((each) =>
      sqlWithdraw(each.guard({ isolation: 'serializable', retries: 9 })),
    )
    const pauses = [new PausePoint(), new PausePoint()]
    const all = Promise.all(withdraws.map((withdraw, k) => withdraw(held, 1, pauses[k]!.wait)))
    await Promise.all(pauses.map(({ reached }) => reached))
    for (const { resume } of pauses) resume()
    await all
    assert.deepEqual(await balances(), [98, 100])
  })

  // SQLite has neither row locks nor a server.
  if (isSqlite) return

  it('commits the parallel transactions of one holder', async () => {
    const held = { ...claim(1, ['a', 'b']), permitNumbers: [0] }
    for (const isolation of LEVELS.slice(0, 2)) {
      const pauses = [new PausePoint(), new PausePoint()]
      const all = Promise.all(
        [library, other].map((each, k) =>
          each.guard({ isolation }).transaction(held, async (run) => {
            await run('select balance from accounts')
            await run(`update accounts set balance = balance - 1 where id = ${1 + k}`)
            await pauses[k]!.wait()
          }),
        ),
      )
      await Promise.all(pauses.map(({ reached }) => reached))
      for (const { resume } of pauses) resume()
      await all
    }
    assert.deepEqual(await balances(), [98, 98])
  })

  it('reports an unknown outcome if the reply to the commit is lost, and none if an earlier one is', async () => {
    const held = claim(1)
    const outcomeAfterLosing = (statement: RegExp) =>
      sqlWithdraw(other.guard())(held, 10, async () => relay!.loseReplyTo(statement)).then(
        () => 'done',
        outcomeOf,
      )
    assert.equal(await outcomeAfterLosing(/update accounts/), 'notDone')
    assert.deepEqual(await balances(), [100, 100])
    assert.equal(await outcomeAfterLosing(/commit/i), 'unknown')
    assert.deepEqual(await balances(), [90, 100])
  })

  it('leaves no setting on the connections of the pool', async () => {
    await sqlWithdraw(guard)(claim(2), 1)
    await assert.rejects(guard.raise(claim(1)))
    const sql = url.startsWith('mysql')
      ? 'select @@wait_timeout = @@global.wait_timeout and @@autocommit as same'
      : "select current_setting('idle_in_transaction_session_timeout') = '0' as same"
    const onEach = (sql: string) => Promise.all(Array.from({ length: 3 }, () => library.run(sql)))
    for (const [row] of await onEach(sql)) assert.equal(Number(row!.same), 1)
    await onEach('update accounts set balance = 0 where id = 1')
  })

  it('frees the rows of holders that stall, which then learn of idleMsMax, or that the lock is lost', async () => {
    await using keeper = await served.connect({ ttlMs: 60_000 })
    const locks = [await keeper.lock(`${name}/kept`), await keeper.lock(`${name}/lost`)]
    const pauses = [new PausePoint(), new PausePoint()]
    const stalled = locks.map((lock, k) =>
      other
        .guard({ idleMsMax: 1_000 })
        .transaction(lock, async (run) => {
          await run(`update accounts set balance = 0 where id = ${1 + k}`)
          await pauses[k]!.wait()
        })
        .catch((error) => error),
    )
    // On a slow machine, a transaction can time out even earlier.
    await Promise.all(pauses.map(({ reached }, k) => Promise.race([reached, stalled[k]])))
    const hasPaused = await Promise.race([pauses[1]!.reached.then(() => true), stalled[1]!.then(() => false)])
    await locks[1]!.release()
    await guard.transaction(claim(1), (run) => run('update accounts set balance = balance - 30'))
    for (const { resume } of pauses) resume()
    const [kept, lost] = await Promise.all(stalled)
    assert.match(kept.message, /idle for \d+ ms, because idleMsMax is 1000/)
    assert.deepEqual([kept.code, kept.outcome], ['TIMEOUT', 'notDone'])
    assert.ok(lost instanceof (hasPaused ? LockLostError : Error), lost)
    assert.deepEqual(await balances(), [70, 70])
  })
}
