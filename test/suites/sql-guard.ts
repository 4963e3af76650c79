import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, it } from 'node:test'
import { StaleTokenError } from '../../src/client/guards/index.js'
import { LockLostError } from '../../src/client/index.js'
import { Served } from '../client/served.js'
import { sqlWithdraw } from '../guards/accounts.js'
import type { DatabaseServer } from '../guards/database-server.js'
import { assertRefusesFrozenHolder, claim } from '../guards/frozen-holder.js'
import { PausePoint } from '../guards/pause-point.js'
import {
  SQL_LIBRARIES,
  type SqlLibrary,
  type SqlLibraryName,
  type UniformGuard,
} from '../guards/sql-libraries.js'

const LEVELS = ['read committed', 'repeatable read', 'serializable'] as const

/** What every SQL guard promises, for each of these libraries with one database. */
export function sqlGuardContract(
  start: () => Promise<DatabaseServer>,
  names: readonly SqlLibraryName[],
): void {
  const served = new Served()
  let server: DatabaseServer
  before(async () => {
    server = await start()
  })
  after(() => server?.[Symbol.asyncDispose]())
  for (const name of names)
    describe(name, { timeout: 120_000 }, () => contract(name, served, () => server.url))
}

function contract(name: SqlLibraryName, served: Served, url: () => string): void {
  const isSqlite = name === 'libsql'
  let library: SqlLibrary
  /** With connections of its own, as another process has. */
  let other: SqlLibrary
  let guard: UniformGuard
  const balances = async () =>
    (await library.run('select balance from accounts order by id')).map(({ balance }) => Number(balance))
  before(async () => {
    library = await SQL_LIBRARIES[name](url())
    other = await SQL_LIBRARIES[name](url())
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
  })

  it('refuses the late write of a holder that was frozen past its TTL', () =>
    assertRefusesFrozenHolder(served, name, url()))

  it('refuses a statement of a task that outlives the work', async () => {
    const { wait, resume } = new PausePoint()
    let late!: Promise<unknown>
    const failed = guard.transaction(claim(1), (run) => {
      late = wait().then(() => run('update accounts set balance = 0'))
      return Promise.all([late, Promise.reject(new Error('declined'))])
    })
    await assert.rejects(failed, /declined/)
    resume()
    await assert.rejects(late)
    assert.deepEqual(await balances(), [100, 100])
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

  it('stores a token again whose row is missing', async () => {
    const held = claim(5)
    await guard.raise(held)
    await library.run('delete from lockkeeper_fences')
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
    await assert.rejects(failing, (thrown) => thrown === error)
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
      const race = async (each: SqlLibrary): Promise<void> => {
        while (token < 24)
          await sqlWithdraw(each.guard({ isolation }))(claim(++token), 1).then(
            () => committed++,
            (error) => assert.ok(error instanceof StaleTokenError, error),
          )
      }
      await Promise.all([library, other, library].map(race))
      assert.ok(committed > 0)
      assert.deepEqual(await balances(), [100 - committed, 100])
    })
  }

  it('repeats a transaction after a serialization failure', async () => {
    const held = claim(1)
    const withdraws = [library, other].map((each) => sqlWithdraw(each.guard({ isolation: 'serializable' })))
    const pauses = [new PausePoint(), new PausePoint()]
    const all = Promise.all(withdraws.map((withdraw, k) => withdraw(held, 1, pauses[k]!.wait)))
    await Promise.all(pauses.map(({ reached }) => reached))
    for (const { resume } of pauses) resume()
    await all
    assert.deepEqual(await balances(), [98, 100])
  })

  // SQLite has neither row locks nor a server.
  if (isSqlite) return

  it('repeats a transaction after a deadlock, and commits no statement that was queued behind it', async () => {
    // pg deprecates queued statements. For Prisma, see docs/use/fencing.md.
    const mayQueue = url().startsWith('mysql') && name !== 'Prisma'
    const pauses = [new PausePoint(), new PausePoint()]
    let id = 2
    const all = pauses.map(({ wait }, k) =>
      guard.transaction(claim(1), async (run) => {
        await run(`update accounts set balance = balance - 1 where id = ${1 + k}`)
        await wait()
        const crossing = run(`update accounts set balance = balance - 1 where id = ${2 - k}`)
        if (!mayQueue) await crossing
        await Promise.all([crossing, run(`insert into accounts values (${++id}, 0)`)])
      }),
    )
    await Promise.all(pauses.map(({ reached }) => reached))
    for (const { resume } of pauses) resume()
    await Promise.all(all)
    assert.deepEqual(await balances(), [98, 98, 0, 0])
  })

  it('leaves no setting on the connections of the pool', async () => {
    await sqlWithdraw(guard)(claim(2), 1)
    await assert.rejects(guard.raise(claim(1)))
    const sql = url().startsWith('mysql')
      ? 'select @@wait_timeout = @@global.wait_timeout and @@autocommit as same'
      : "select current_setting('idle_in_transaction_session_timeout') = '0' as same"
    for (const [row] of await Promise.all(Array.from({ length: 10 }, () => library.run(sql))))
      assert.equal(Number(row!.same), 1)
  })

  it('frees the rows of a holder that stalls, which then learns that its lock is lost', async () => {
    await using keeper = await served.connect({ ttlMs: 60_000 })
    const lock = await keeper.lock('account')
    const pause = new PausePoint()
    const stalled = other.guard({ idleMsMax: 1_000 }).transaction(lock, async (run) => {
      await run('update accounts set balance = 0')
      await pause.wait()
    })
    // On a slow machine, the transaction can time out even earlier.
    const hasPaused = await Promise.race([pause.reached.then(() => true), stalled.catch(() => false)])
    await lock.release()
    await sqlWithdraw(guard)(await keeper.lock('account'), 30)
    pause.resume()
    await assert.rejects(stalled, hasPaused ? LockLostError : Error)
    assert.deepEqual(await balances(), [70, 100])
  })
}
