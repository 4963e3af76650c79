import assert from 'node:assert/strict'
import { it } from 'node:test'
import { drizzle } from 'drizzle-orm/node-postgres'
import { createPool } from 'mysql2'
import pg from 'pg'
import {
  claimOf,
  drizzleGuard,
  fencingMiddleware,
  mysqlGuard,
  postgresGuard,
  RedisGuard,
} from '../../../src/client/guards/index.js'
import { claim } from './frozen-holder.js'

/** It never connects. */
const pool = new pg.Pool()

it('a guard refuses what is not a claim before it sends anything', async () => {
  const tokens = [0, 1.5, 2 ** 53, '1); drop table accounts; --'].map((token) => claim(token as number))
  const names = [[], [''], ['a\0'], ['a\t'], ['\ud800'], ['n'.repeat(600)]].map((list) => claim(1, list))
  for (const wrong of [null, 7, Promise.resolve(), ...tokens, ...names])
    await assert.rejects(postgresGuard(pool).raise(wrong as never), { code: 'INVALID' })
})

it('a guard that is set up wrongly says what it needs', () => {
  const cases: [() => unknown, RegExp][] = [
    [() => postgresGuard(new pg.Client() as never), /needs a pool/],
    [() => mysqlGuard(createPool({}) as never), /mysql2\/promise/],
    [() => drizzleGuard(drizzle(new pg.Client()), { dialect: 'postgres' }), /needs a pool/],
    [() => drizzleGuard(drizzle(pool), undefined as never), /give 'postgres' or 'mysql'/],
    [() => postgresGuard(pool, { isolation: 'snapshot' as never }), /give 'read committed' or/],
    [() => postgresGuard(pool, { idleMsMax: 0 }), /idleMsMax is 0/],
    ...[-1, 1.5, Number.NaN, '3'].map((retries) => [() => postgresGuard(pool, { retries }), /retries is/]),
    [() => postgresGuard(pool, { tablePerSchema: 'false' as never }), /give true or false/],
    [() => new RedisGuard({} as never), /sendCommand/],
    [() => fencingMiddleware({ name: () => 'a', store: pool as never }), /store is not a guard/],
    [() => postgresGuard(pool, { idleMs: 1 } as never), /unknown option 'idleMs'/],
    [() => claimOf({}), /no checked token/],
  ]
  for (const [setUp, message] of cases) assert.throws(setUp, { code: 'INVALID', message })
})
