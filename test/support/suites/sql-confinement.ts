import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { outcomeOf } from '../../../src/client/outcome.js'
import { claim } from '../../compatibility/guards/frozen-holder.js'
import { ENDING_METHODS, KEPT_HANDLES } from '../../compatibility/guards/kept-handles.js'
import { PausePoint } from '../../compatibility/guards/pause-point.js'
import type {
  RunSql,
  SqlLibrary,
  SqlLibraryName,
  UniformGuard,
} from '../../compatibility/guards/sql-libraries.js'

export interface Accounts {
  readonly guard: UniformGuard
  /** It prepares no statement. */
  readonly other: SqlLibrary
  readonly isMysql: boolean
  balances(): Promise<number[]>
}

const ignore = () => undefined
const attempt = async (action: () => unknown) => void (await action())
/** ORMs wrap the errors of their connections. */
const says = (pattern: RegExp) => (error: Error) => pattern.test(`${error.message} ${error.cause}`)

/** A statement runs inside the checked transaction, or fails. Each test begins with two accounts of 100. */
export function confinementContract(name: SqlLibraryName, accounts: () => Accounts): void {
  const kind = name === 'KnexOnDriverPool' ? 'Knex' : name
  for (const [title, keep] of Object.entries(KEPT_HANDLES[kind]))
    it(`lets ${title} write in the work, but not after it or in the next transaction`, async () => {
      const { guard, isMysql, balances } = accounts()
      const kept = () => guard.transaction(claim(1), async (_, tx) => await keep(tx, isMysql))
      const refusal = says(/the transaction has ended|already complete|already released/i)
      await assert.rejects(attempt(await kept()), refusal)
      const write = await kept()
      await guard.transaction(claim(2), () => assert.rejects(attempt(write), refusal))
      assert.deepEqual(await balances(), [100, 100])
      await guard.transaction(claim(2), async (_, tx) => await attempt(await keep(tx, isMysql)))
      assert.deepEqual(await balances(), [0, 0])
    })

  it('commits nothing of a task that keeps sending while the work fails, or is refused', async () => {
    const { guard, balances } = accounts()
    for (const [token, isDeclined] of [
      [1, true],
      [3, false],
    ] as const) {
      let sending!: Promise<void>
      let isOver = false
      const failed = guard.transaction(claim(token), async (run) => {
        if (!isDeclined) await run('update lockkeeper_fences set token = 4')
        const send = async () => {
          while (!isOver) {
            await run('update accounts set balance = balance - 1').catch(ignore)
            await sleep(1)
          }
        }
        sending = send()
        if (isDeclined) throw new Error('declined')
      })
      await assert.rejects(failed, isDeclined ? /declined/ : /StaleTokenError/).finally(() => (isOver = true))
      await sending
      assert.deepEqual(await balances(), [100, 100])
    }
  })

  it('refuses whatever would end the transaction, and then commits nothing even if the work goes on', async () => {
    const { guard, isMysql, balances } = accounts()
    const statements = ['commit', '/* done */ ROLLBACK;', 'select 1; commit']
    statements.push(...(isMysql ? ['truncate accounts', 'begin', 'set autocommit = 1'] : ['end']))
    const endings = [
      ...statements.map((sql) => (run: RunSql) => run(sql)),
      ...(ENDING_METHODS[kind] ?? []).map((method) => (_: RunSql, tx: unknown) => method(tx)),
    ]
    for (const end of endings) {
      const failed = guard.transaction(claim(1), async (run, tx) => {
        await run('update accounts set balance = 1 where id = 1')
        await attempt(() => end(run, tx)).catch(ignore)
        await run('update accounts set balance = 2 where id = 2').catch(ignore)
      })
      await assert.rejects(failed, {
        code: 'INVALID',
        outcome: 'notDone',
        message: /would end the transaction/,
      })
      assert.deepEqual(await balances(), [100, 100])
    }
  })

  it('continues after an error from which the work has recovered', async () => {
    const { guard, isMysql, balances } = accounts()
    await guard.transaction(claim(1), async (run) => {
      await run("update accounts set balance = 1 where id = 1 and '; commit' <> ''")
      if (!isMysql) await run('savepoint mine')
      await assert.rejects(run('insert into accounts values (1, 0)'))
      if (!isMysql) await run('rollback to savepoint mine')
      await run('update accounts set balance = 2 where id = 2')
    })
    assert.deepEqual(await balances(), [1, 2])
  })

  if (name === 'libsql') {
    it('commits nothing after an error that has rolled the transaction back', async () => {
      const { guard, balances } = accounts()
      for (const goesOn of [true, false]) {
        const failed = guard.transaction(claim(1), async (run) => {
          await run('insert or rollback into accounts values (1, 0)').catch(ignore)
          if (goesOn) await run('update accounts set balance = 0').catch(ignore)
        })
        await assert.rejects(failed, { outcome: 'notDone', message: /has ended the transaction/ })
      }
      assert.deepEqual(await balances(), [100, 100])
    })
    return
  }

  for (const options of [{}, { retries: 1 }])
    for (const isCaught of [false, true])
      it(`commits a transfer once or not at all after a deadlock that the work ${isCaught ? 'catches' : 'throws'}, with ${options.retries ?? 'no'} retries`, async () => {
        const { other, isMysql, balances } = accounts()
        const guard = other.guard(options)
        let runs = 0
        const pauses = [new PausePoint(), new PausePoint()]
        let id = 2
        const transfers = pauses.map(({ wait }, k) =>
          guard.transaction(claim(1), async (run) => {
            runs++
            await run(`update accounts set balance = balance - 1 where id = ${1 + k}`)
            await wait()
            const crossing = run(`update accounts set balance = balance - 1 where id = ${2 - k}`)
            // pg deprecates queued statements. Prisma would send those of one tick as a batch.
            const before = isMysql ? new Promise(setImmediate) : crossing
            const both = [crossing, before.then(() => run(`insert into accounts values (${++id}, 0)`))]
            await (isCaught ? Promise.allSettled(both) : Promise.all(both))
          }),
        )
        await Promise.all(pauses.map(({ reached }) => reached))
        for (const { resume } of pauses) resume()
        const outcomes = await Promise.all(
          transfers.map((transfer) => transfer.then(() => 'done', outcomeOf)),
        )
        // PostgreSQL does not say why a transaction has failed earlier, so the guard can't know that it may repeat it.
        const isRepeated = 'retries' in options && (isMysql || !isCaught)
        assert.equal(runs, isRepeated ? 3 : 2)
        assert.deepEqual(outcomes.sort(), ['done', isRepeated ? 'done' : 'notDone'])
        assert.deepEqual(await balances(), isRepeated ? [98, 98, 0, 0] : [99, 99, 0])
      })

  it('reports a commit that only the server sees, and commits nothing after it', async () => {
    const { other, isMysql, balances } = accounts()
    const failed = other.guard().transaction(claim(1), async (run) => {
      // PostgreSQL refuses it.
      if (isMysql) await run("prepare hidden from 'commit'")
      await run(isMysql ? 'execute hidden' : 'do $$ begin commit; end $$').catch(ignore)
      await run('update accounts set balance = 0')
    })
    await assert.rejects(failed, { outcome: isMysql ? 'unknown' : 'notDone' })
    assert.deepEqual(await balances(), [100, 100])
  })
}
