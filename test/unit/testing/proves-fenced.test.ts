import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { type FencedWork, NotFencedError, provesFenced } from '../../../src/testing/index.js'
import { PausePoint } from '../../compatibility/guards/pause-point.js'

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
      /frozen before its work changed the resource from \[ 1, 5, 7 \] to \[ 1, 5, 7, 3 \]/,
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

  for (const [title, initial, change] of [
    ['a number', 100, (old) => old - 10],
    ['a list', [], (old, token) => [...old, token]],
    ['a map', new Map(), (old, token) => new Map(old).set(token, true)],
    ['a text', '', (old, token) => `${old} ${String(token).padStart(3)}`],
  ] as [string, unknown, (old: never, token: number) => unknown][])
    it(`rejects a read of ${title} before the token is stored, and accepts one after it`, async () => {
      const proof = (storesFirst: boolean) => {
        const account = { value: initial, fence: 0, at: 0 }
        const write: FencedWork = async ({ token }, freezePoint) => {
          if (storesFirst) account.fence = Math.max(account.fence, token)
          const { value } = account
          await freezePoint()
          assert.ok(token >= account.fence)
          Object.assign(account, { value: change(value as never, token), fence: token, at: Date.now() })
        }
        return provesFenced(write, { read: () => account })
      }
      await assert.rejects(
        proof(false),
        /NotFencedError: an update was lost.*next holder was at freeze point 1/s,
      )
      await proof(true)
    })

  it('accepts a late write that the next holder sees, and one that has to wait for it', async () => {
    const account = { balance: 100, fence: 0 }
    let row: Promise<unknown> = Promise.resolve()
    const withdraw: FencedWork = async ({ token }, freezePoint) => {
      await freezePoint()
      // A row lock, which a frozen holder loses as after idleMsMax.
      const previous = row
      const unlocked = new PausePoint()
      row = Promise.race([unlocked.wait(), sleep(400)])
      await previous
      using _ = { [Symbol.dispose]: unlocked.resume }
      account.fence = Math.max(account.fence, token)
      const { balance } = account
      await freezePoint()
      assert.equal(account.fence, token)
      account.balance = balance - 1
    }
    await provesFenced(withdraw, { read: () => account })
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
      prove((tokens, { token }) => (token === 5 ? assert.fail('a typo') : tokens.push(token))),
      /a typo/,
    )
  })
})
