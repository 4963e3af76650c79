import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import pg from 'pg'
import { postgresGuard } from '../../src/client/guards/index.js'
import { type FencedWork, NotFencedError, provesFenced } from '../../src/testing/index.js'
import { DatabaseServer, NO_POSTGRES } from '../guards/database-server.js'

/** The resource is the list of the tokens that have written to it. */
function prove(work: (tokens: number[], ...args: Parameters<FencedWork>) => unknown): Promise<void> {
  const tokens: number[] = []
  return provesFenced((...args) => work(tokens, ...args), { read: () => tokens })
}

describe('provesFenced', () => {
  it('accepts a resource that refuses a late write, with an error or silently', async () => {
    await prove((tokens, { token }) => token >= Math.max(...tokens) && tokens.push(token))
    await prove(async (tokens, { token }, freezePoint) => {
      await freezePoint()
      assert.ok(token >= Math.max(...tokens))
      tokens.push(token)
    })
  })

  it('rejects work that only asks its own handle', async () => {
    const proof = prove((tokens, lock) => {
      lock.assertHeld()
      lock.signal.throwIfAborted()
      tokens.push(lock.token)
    })
    await assert.rejects(
      proof,
      /frozen before its work changed the resource from \[ 1, 3, 4 \] to \[ 1, 3, 4, 2 \]/,
    )
  })

  it('rejects a check that is not atomic with the write', async () => {
    const proof = prove(async (tokens, { token }, freezePoint) => {
      if (token < Math.max(...tokens)) return
      await freezePoint()
      tokens.push(token)
    })
    await assert.rejects(proof, /NotFencedError.*at freeze point 1/)
  })

  it('rejects a lost update, which writes the same value as the next holder', async () => {
    const account = { balance: 100, fence: 0 }
    const withdraw: FencedWork = async ({ token }, freezePoint) => {
      if (token < account.fence) return
      account.fence = token
      const { balance } = account
      await freezePoint()
      account.balance = balance - 10
    }
    await assert.rejects(provesFenced(withdraw, { read: () => account }), NotFencedError)
  })

  it('rejects work that throws after its late write', async () => {
    const proof = prove((tokens, { token }) => {
      tokens.push(token)
      assert.equal(token, Math.max(...tokens))
    })
    await assert.rejects(proof, NotFencedError)
  })

  it('rejects work whose late write could not be seen', async () => {
    for (const room of [0, 1, 2, 3])
      await assert.rejects(
        prove((tokens) => tokens.length < room && tokens.push(0)),
        /could not be seen/,
      )
  })

  it('asks for plain data if the resource cannot be copied', async () => {
    await assert.rejects(
      provesFenced(() => 0, { read: () => ({ rows: [], parse: Number }) }),
      /return plain data/,
    )
  })

  it('rejects with the error of a rightful holder', async () => {
    await assert.rejects(
      prove((tokens, { token }) => (token === 3 ? assert.fail('a typo') : tokens.push(token))),
      /a typo/,
    )
  })

  it('finds a query that bypasses the transaction of a guard', { skip: NO_POSTGRES }, async () => {
    await using server = await DatabaseServer.postgres()
    const pool = new pg.Pool({ connectionString: server.url }).on('error', () => undefined)
    await using _ = { [Symbol.asyncDispose]: () => pool.end() }
    await pool.query('create table payments (token bigint)')
    const guard = postgresGuard(pool)
    await guard.install()
    const read = async () => (await pool.query('select count(*) from payments')).rows
    const pay =
      (bypass?: pg.Pool): FencedWork =>
      (lock, freezePoint) =>
        guard.transaction(lock, async (transaction) => {
          await freezePoint()
          await (bypass ?? transaction).query('insert into payments values ($1)', [lock.token])
        })
    await provesFenced(pay(), { name: 'right', read })
    await assert.rejects(provesFenced(pay(pool), { name: 'wrong', read }), NotFencedError)
  })
})
