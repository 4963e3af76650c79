import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, beforeEach, describe, it } from 'node:test'
import pg from 'pg'
import { type FencedClaim, postgresGuard, StaleTokenError } from '../../../src/client/guards/index.js'
import { DatabaseServer, NO_POSTGRES } from './database-server.js'

const RECIPE = readFileSync('examples/shop/prune.sql', 'utf8')

const order = (id: string, token: number): FencedClaim => ({ names: [`shop/orders/${id}`], token })

describe('the recipe that prunes lockkeeper_fences', { skip: NO_POSTGRES }, () => {
  let server: DatabaseServer
  let pool: pg.Pool
  let guard: ReturnType<typeof postgresGuard>

  before(async () => {
    server = await DatabaseServer.postgres()
    pool = new pg.Pool({ connectionString: server.url }).on('error', () => undefined)
    guard = postgresGuard(pool)
  })
  beforeEach(async () => {
    await pool.query('drop table if exists lockkeeper_fences, lockkeeper_prunings')
    await guard.install()
  })
  after(async () => {
    await pool.end()
    await server[Symbol.asyncDispose]()
  })

  const prune = () => pool.query(RECIPE)
  const write = (claim: FencedClaim) => guard.transaction(claim, () => 'written')
  const column = async (text: string) => (await pool.query({ text, rowMode: 'array' })).rows.flat()
  const names = () => column(`select replace(name, 'shop/orders/', '') from lockkeeper_fences order by name`)

  /** Runs the recipe, and again after this time. */
  async function pruneAfter(time: string): Promise<void> {
    await prune()
    await pool.query('update lockkeeper_prunings set seen_at = seen_at - $1::interval', [time])
    await prune()
  }

  it('refuses a stale token for a week, however often it runs, and accepts it afterwards', async () => {
    await prune()
    await write(order('a', 2))
    await write(order('b', 3))
    await pruneAfter('0')
    await pruneAfter('6 days 23 hours')
    await assert.rejects(write(order('a', 1)), StaleTokenError)
    await pruneAfter('1 hour')
    assert.deepEqual(await names(), ['b'])
    assert.equal(await write(order('a', 1)), 'written')
  })

  it('counts 168 hours, also in the week in which summer time begins', async () => {
    await write(order('a', 2))
    await write(order('b', 3))
    const session = await pool.connect()
    await using _ = { [Symbol.asyncDispose]: async () => session.release(true) }
    await session.query(
      `create schema clock; set search_path = public, clock, pg_catalog; set timezone = 'Europe/Berlin'`,
    )
    const pruneAt = async (moment: string) => {
      for (const name of ['now', 'clock_timestamp'])
        await session.query(
          `create or replace function clock.${name}() returns timestamptz language sql as $$ select timestamptz '${moment}' $$`,
        )
      await session.query(RECIPE)
      return await names()
    }
    await pruneAt('2027-03-24 12:00Z')
    assert.deepEqual(await pruneAt('2027-03-31 11:59Z'), ['a', 'b'])
    assert.deepEqual(await pruneAt('2027-03-31 12:00Z'), ['b'])
  })

  it('keeps other prefixes, and what was written since the record, also by a restored cluster', async () => {
    const restored = 2 ** 48
    await write({ names: ['shop/leader'], token: 1 })
    await write({ names: ['other-cluster'], token: 2 * restored })
    for (const [k, id] of ['old', 'again', 'recorded'].entries()) await write(order(id, 2 + k))
    await pruneAfter('6 days')
    await write(order('again', 5))
    await write(order('restored', restored))
    await pruneAfter('1 day')
    await prune()
    assert.deepEqual(await names(), ['other-cluster', 'shop/leader', 'again', 'recorded', 'restored'])
    await assert.rejects(write(order('again', 3)), StaleTokenError)
  })

  it('deletes the companion rows of a permit only together with its row', async () => {
    await write({ ...order('old', 1), permitNumbers: [0] })
    await write(order('recorded', 2))
    await prune()
    await write({ ...order('new', 3), permitNumbers: [0] })
    await pool.query(`update lockkeeper_prunings set seen_at = seen_at - interval '7 days'`)
    await prune()
    assert.deepEqual(await names(), ['new#0', 'new#0\tlock', 'new#0\tpermit', 'recorded'])
  })

  it('waits neither for a locked row nor for another run', async () => {
    for (const [k, id] of ['locked', 'old', 'recorded'].entries()) await write(order(id, 1 + k))
    await Promise.all([prune(), prune(), prune()])
    const other = await pool.connect()
    await other.query(`begin; select from lockkeeper_fences where token = 1 for share`)
    await pruneAfter('7 days')
    assert.deepEqual(await names(), ['locked', 'recorded'])
    await other.query(RECIPE)
    await prune()
    await other.query('commit')
    other.release()
    assert.deepEqual(await names(), ['recorded'])
  })

  it('makes a guard with retries repeat a transaction whose row it has deleted', async () => {
    await write(order('recorded', 2))
    let runs = 0
    await postgresGuard(pool, { retries: 1 }).transaction(
      order('slow', 1),
      () => runs++ === 0 && pruneAfter('7 days'),
    )
    assert.deepEqual([runs, await names()], [2, ['recorded', 'slow']])
  })

  it('keeps its records from the roles of an API', async () => {
    await pool.query('create role anon; alter default privileges grant all on tables to anon')
    await prune()
    assert.deepEqual(await column(`select has_table_privilege('anon', 'lockkeeper_prunings', 'insert')`), [
      false,
    ])
  })

  it('keeps both tables level', async () => {
    for (let day = 1; day <= 20; day++) {
      await write(order(`day-${day}`, day))
      await pruneAfter('1 day')
    }
    assert.equal((await names()).length, 7)
    assert.deepEqual(await column('select count(*)::int from lockkeeper_prunings'), [7])
  })
})
