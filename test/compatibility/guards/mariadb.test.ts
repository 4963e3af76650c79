import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import createKnex from 'knex'
import { createPool } from 'mysql2/promise'
import { mysqlGuard, SqlGuard, StaleTokenError } from '../../../src/client/guards/index.js'
import { effort } from '../../support/full-run.js'
import { sqlGuardContract } from '../../support/suites/sql-guard.js'
import { DatabaseServer, NO_MARIADB } from './database-server.js'
import { claim } from './frozen-holder.js'

describe('a guard for MariaDB', { skip: NO_MARIADB, concurrency: true }, () => {
  const newDatabase = sqlGuardContract(
    DatabaseServer.mariadb,
    ['mysql2', 'Knex', 'Drizzle', 'Prisma', 'TypeORM', ...effort([], ['KnexOnDriverPool'] as const)],
    effort(['mysql2'], undefined),
  )

  it('refuses a stale token whatever the shape of the rows, and every token if it cannot read them', async () => {
    const uri = await newDatabase()
    const shapes = [
      { rowsAsArray: true },
      { nestTables: true },
      { nestTables: '_' },
      { supportBigNumbers: true, bigNumberStrings: true },
    ]
    for (const [k, shape] of [...shapes, { typeCast: () => null }].entries()) {
      const pool = createPool({ uri, ...shape })
      await using _ = { [Symbol.asyncDispose]: () => pool.end() }
      const guard = mysqlGuard(pool)
      await guard.install()
      const run = (token: number) => guard.transaction(claim(token, [`shape ${k}`]), () => token)
      if (k === shapes.length)
        return await assert.rejects(run(34), { code: 'INVALID', message: /cannot read/ })
      assert.equal(await run(34), 34)
      await assert.rejects(run(33), StaleTokenError)
    }
  })

  it('commits no late statement of a driver of the user, which has no gate', async () => {
    const knex = createKnex({ client: 'mysql2', connection: await newDatabase(), pool: { min: 0, max: 1 } })
    await using _ = { [Symbol.asyncDispose]: () => knex.destroy() }
    await knex.raw('create table payouts (amount int)')
    const guard = new SqlGuard<typeof knex>({
      dialect: 'mysql',
      keepsConnection: true,
      transaction: (work) => knex.transaction(work),
      query: async (transaction, sql) => (await transaction.raw(sql))[0],
    })
    await guard.install()
    let sending!: Promise<void>
    const failed = guard.transaction(claim(1), async (transaction) => {
      const builders = Array.from({ length: 30 }, () => transaction('payouts').insert({ amount: 10 }))
      sending = (async () => {
        for (const builder of builders) await builder.catch(() => undefined)
      })()
      throw new Error('declined')
    })
    await assert.rejects(failed, { message: 'declined', outcome: 'notDone' })
    await sending
    await guard.transaction(claim(1), (transaction) => transaction('payouts').insert({ amount: 1 }))
    await knex('payouts').insert({ amount: 2 })
    assert.deepEqual(await knex('payouts').pluck('amount'), [1, 2])
  })
})
