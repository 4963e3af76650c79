// runner: full-only

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { createPool } from 'mysql2/promise'
import { mysqlGuard, StaleTokenError } from '../../../src/client/guards/index.js'
import { DatabaseServer, NO_GALERA } from '../guards/database-server.js'
import { SqlSession, stateOf } from './databases.js'

const TRIALS = 20

/** Appends the token, and the number of rows that the holder sees. Resolves with false if it is refused. */
type Holder = (name: string, token: number) => Promise<boolean>

async function append(run: SqlSession['run'], name: string, token: number): Promise<void> {
  const [{ seen }] = await run(`select count(*) as seen from log where name = '${name}'`)
  await run(`insert into log (name, token, seen) values ('${name}', ${token}, ${seen})`)
}

describe('holders on two nodes of Galera', { skip: NO_GALERA }, () => {
  let nodes: DatabaseServer[] = []
  let pools: ReturnType<typeof createPool>[] = []
  const sessions: SqlSession[] = []
  let count = 0

  before(async () => {
    nodes = await DatabaseServer.galera()
    for (const { url } of nodes) sessions.push(await SqlSession.open(url))
    pools = nodes.map(({ url }) => createPool(url))
    await sessions[0]!.run(readFileSync('clients/sql/mysql.sql', 'utf8'))
    await sessions[0]!.run(
      'create table log (id serial, name text, token int, seen int); create table bulk (id serial)',
    )
  })
  after(async () => {
    for (const session of sessions) session.close()
    for (const pool of pools) await pool.end()
    for (const node of nodes) await node[Symbol.asyncDispose]()
  })

  async function catchUp(): Promise<void> {
    for (const session of sessions)
      await session.run('set wsrep_sync_wait = 1; select 1 from log limit 1; set wsrep_sync_wait = 0')
  }

  /** The other node falls behind this one while it applies these rows. */
  const runAhead = (node: number) => sessions[node]!.run('insert into bulk select null from seq_1_to_5000')

  function guardOn(pool: Parameters<typeof mysqlGuard>[0]): Holder {
    const guard = mysqlGuard(pool)
    const claims = new Map()
    return (name, token) => {
      const key = `${name} ${token}`
      if (!claims.has(key)) claims.set(key, { names: [name], token })
      return guard
        .transaction(claims.get(key), (connection) =>
          append(async (sql) => (await connection.query(sql))[0], name, token),
        )
        .then(
          () => true,
          (error) => (error instanceof StaleTokenError ? false : Promise.reject(error)),
        )
    }
  }

  const WAYS: Record<string, (node: number) => Holder> = {
    'the guard': (node) => guardOn(pools[node]!),
    'the procedure': (node) => async (name, token) => {
      const session = sessions[node]!
      for (let attempt = 0; attempt < 100; attempt++)
        try {
          await session.run('begin')
          await session.fence(name, token)
          await append(session.run, name, token)
          await session.run('commit')
          return true
        } catch (error) {
          await session.run('rollback')
          if (stateOf(error) === 'LK001') return false
          if (stateOf(error) !== '40001') throw error
        }
      return assert.fail('the conflicts do not end')
    },
  }

  async function rowsOf(name: string): Promise<string[]> {
    await catchUp()
    return await sessions[0]!.column(
      `select concat(token, ' saw ', seen) from log where name = '${name}' order by token, seen`,
    )
  }

  for (const [oldWay, oldOn] of Object.entries(WAYS))
    for (const [nextWay, nextOn] of Object.entries(WAYS))
      it(`lose no update and commit no stale token with ${oldWay}, and then ${nextWay}`, async () => {
        const [old, next] = [oldOn(0), nextOn(1)]
        for (let trial = 0; trial < TRIALS; trial++) {
          const name = `accounts/${++count}`
          await old(name, 5)
          await catchUp()
          await runAhead(0)
          await old(name, 5)
          assert.equal(await next(name, 6), true)
          assert.deepEqual(await rowsOf(name), ['5 saw 0', '5 saw 1', '6 saw 2'])
          await old(name, 7)
          await catchUp()
          await runAhead(1)
          assert.equal(await next(name, 8), true)
          assert.equal(await old(name, 7), false)
          assert.deepEqual((await rowsOf(name)).slice(3), ['7 saw 3', '8 saw 4'])
        }
      })

  it('read nothing old if the pool of a guard leads to a node that is behind', async () => {
    let route: number[] = []
    const next = guardOn({ getConnection: () => pools[route.shift() ?? 1]!.getConnection() })
    const old = guardOn(pools[0]!)
    const name = `accounts/${++count}`
    await catchUp()
    // Meanwhile, this node applies nothing.
    await sessions[1]!.run('flush tables with read lock')
    await old(name, 5)
    route = [0]
    const payment = next(name, 6)
    await sleep(1_000)
    await sessions[1]!.run('unlock tables')
    assert.equal(await payment, true)
    assert.deepEqual(await rowsOf(name), ['5 saw 0', '6 saw 1'])
  })
})
