import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { StaleTokenError } from '../../../src/client/guards/index.js'
import { ClientDriver, LANGUAGES } from '../../clients/driver.js'
import { NO_TOOLS } from '../../clients/tools.js'
import { fullTest } from '../../support/full-run.js'
import { Served } from '../../unit/client/served.js'
import type { UniformGuard } from '../guards/sql-libraries.js'
import { Databases, LEVELS, libraryOf, MYSQL_ENGINES, POSTGRES, POSTGRES_ENGINES } from './databases.js'
import { append, assertHarmless, NAME, procedureRacer, type Racer, race } from './race.js'

let lastToken = 0
const nextToken = () => ++lastToken

function guardRacer(guard: UniformGuard): Racer {
  const refused = (error) => (error instanceof StaleTokenError ? false : Promise.reject(error))
  return {
    kind: 'guard',
    async hold() {
      const claim = { names: [NAME], token: nextToken() }
      const work = (run) => append(run, claim.token).then(() => true)
      return { append: () => guard.transaction(claim, work).catch(refused) }
    },
  }
}

/** It holds the real lock, and the other racers have the tokens of other names. */
function driverRacer(driver: ClientDriver, url: string): Racer {
  // Python's guard leaves a serialization failure to its caller.
  const refused = (error) =>
    /later holder|could not serialize/.test(error.message) ? false : Promise.reject(error)
  return {
    kind: 'guard',
    async hold() {
      const token = await driver.call('lock', { name: NAME })
      const sql = `insert into log select seen, ${token} from (select count(*) as seen from log) as counted, pg_sleep(0.002)`
      return {
        append: () => driver.call('increment', { name: NAME, url, token, sql }).then(() => true, refused),
        release: () => driver.call('release', { token }),
      }
    },
  }
}

for (const engine of [...POSTGRES_ENGINES, ...MYSQL_ENGINES])
  describe(`overlapping holders in ${engine.title}`, { skip: engine.skip }, () => {
    const databases = new Databases(engine)
    const racers = (count: number, url: string, level, tokens = nextToken, options = {}) =>
      Promise.all(
        Array.from({ length: count }, async () =>
          procedureRacer(await databases.open(url), level, tokens, options),
        ),
      )

    for (const level of LEVELS) {
      const test = ['read committed', 'repeatable read'].includes(level) ? it : fullTest

      test(`lose no update with the procedure at "${level}"`, async () => {
        const url = await databases.installed()
        await assertHarmless(databases, url, await racers(6, url, level))
      })

      test(`do harm without the call at "${level}"`, async () => {
        const url = await databases.installed()
        const { harm } = await race(databases, url, await racers(6, url, level, nextToken, { calls: false }))
        // A serializable database prevents the stale reads by itself, but not the late writes.
        assert.ok(harm.late > 0 && (harm.repeated > 0 || level === 'serializable'), JSON.stringify(harm))
      })

      // The guards do not support this level.
      if (level === 'read uncommitted') continue

      test(`lose no update next to the guard for TypeScript at "${level}"`, async () => {
        const url = await databases.installed()
        await using library = await libraryOf(url)
        // At this level, the works of two holders deadlock in MySQL.
        const guard = guardRacer(
          library.guard({ isolation: level, retries: level === 'serializable' ? 9 : 0 }),
        )
        await assertHarmless(databases, url, [...(await racers(3, url, level)), guard, guard, guard])
      })
    }

    if (engine === POSTGRES)
      describe('next to the guard of another language', { skip: NO_TOOLS }, () => {
        const served = new Served()

        fullTest('pass a trigger if the work of the guard calls the procedure', async () => {
          const url = await databases.installed()
          const admin = await databases.open(url)
          await admin.run(`create table counters as select 'a' as name, 0 as n;
            create trigger fenced after insert on log for each row execute function lockkeeper_require_fence('a')`)
          for (const language of LANGUAGES) {
            await using driver = await ClientDriver.connect(language, served.address)
            const token = await driver.call('lock', { name: 'a' })
            const work = (sql: string) =>
              driver.call('increment', { name: 'a', url: `${url}?sslmode=disable`, token, sql })
            await assert.rejects(work('insert into log values (0, 0)'), /needs the lock/)
            await work(`call lockkeeper_fence('a', ${token}); insert into log values (0, 0)`)
            await driver.call('close', {})
          }
          assert.deepEqual(await admin.column('select count(*) from log'), [String(LANGUAGES.length)])
        })

        for (const language of LANGUAGES.filter((each) => each !== 'TypeScript'))
          for (const level of LEVELS.slice(1))
            fullTest(`lose no update with ${language} at "${level}"`, async () => {
              const url = await databases.installed()
              const admin = await databases.open(url)
              await admin.run(
                `alter database ${new URL(url).pathname.slice(1)} set default_transaction_isolation = '${level}'`,
              )
              await admin.run('create table counters (name text primary key, n int default 0)')
              await admin.run('insert into counters values ($1)', [NAME])
              await using keeper = await served.connect({ ttlMs: 60_000 })
              await using driver = await ClientDriver.connect(language, served.address)
              const tokens = () => keeper.withLock(`other/${nextToken()}`, ({ token }) => token)
              const guard = driverRacer(driver, `${url}?sslmode=disable`)
              await assertHarmless(databases, url, [...(await racers(3, url, level, tokens)), guard])
              await driver.call('close', {})
            })
      })
  })
