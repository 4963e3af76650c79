import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import createKnex from 'knex'
import { knexGuard } from '../../src/client/guards/index.js'
import { sqlGuardContract } from '../suites/sql-guard.js'
import { DatabaseServer, NO_MARIADB } from './database-server.js'
import { claim } from './frozen-holder.js'

describe('a guard for MariaDB', { skip: NO_MARIADB }, () =>
  sqlGuardContract(DatabaseServer.mariadb, ['mysql2', 'Knex', 'Drizzle', 'Prisma', 'TypeORM']),
)

it('returns no connection without autocommit to the pool of Knex, if the work has rolled back', {
  skip: NO_MARIADB,
}, async () => {
  await using server = await DatabaseServer.mariadb()
  const knex = createKnex({ client: 'mysql2', connection: server.url, pool: { min: 0, max: 1 } })
  try {
    const guard = knexGuard(knex, { dialect: 'mysql' })
    await guard.install()
    assert.equal(
      (await guard.transaction(claim(1), (transaction) => transaction('lockkeeper_fences'))).length,
      1,
    )
    await assert.rejects(guard.transaction(claim(1), (transaction) => transaction.rollback()))
    assert.deepEqual((await knex.raw('select @@autocommit as isOn'))[0], [{ isOn: 1 }])
  } finally {
    await knex.destroy()
  }
})
