import 'reflect-metadata'
import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import { describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Logger } from '@nestjs/common'
import { assertHeld } from '../../../src/client/index.js'
import { Lock, withKeeper } from '../../../src/client/nestjs/index.js'
import { Served } from '../../unit/client/served.js'

class Accounts {
  @Lock((name: string) => name, { maxHoldMs: 60_000 })
  async limited(name) {
    return assertHeld(name).token
  }

  @Lock((name: string) => name, { waitMs: 30_000 })
  async locked(_name, work) {
    return await work()
  }

  @Lock((name: string) => name, { borrow: true })
  async borrowing(_name, work) {
    return await work()
  }
}

const deep = async (depth, call) => await (depth === 0 ? call() : deep(depth - 1, call))
const throughCallback = (call) => new Promise((resolve) => call().then((value) => resolve(value)))

const AWAITED = {
  await: async (call) => await call(),
  return: async (call) => call(),
  'then, catch and finally': (call) => call().then(String).catch(String).finally(String),
  'Promise.all': (call) => Promise.all([call(), call()]),
  'Promise.allSettled': (call) => Promise.allSettled([call(), call()]),
  'Promise.any': (call) => Promise.any([call()]),
  'Promise.race': (call) => Promise.race([call(), new Promise(() => {})]),
  '300 functions': (call) => deep(300, call),
  'a later await': async (call) => {
    const started = call()
    await sleep(30)
    await started
  },
  'an async generator': async (call) => {
    async function* rows() {
      yield await call()
    }
    for await (const _ of rows());
  },
  withLock: (call, { keeper }) => keeper.withLock('between', call),
  once: (call, { keeper }) => keeper.once('key', call, { ttl: '1m', strict: true }),
  'a @Lock of another name': (call, { accounts }) => accounts.locked('another', call),
}

const NOT_AWAITED = {
  'a call without await': (call) => void call(),
  'an event listener': (call) => new EventEmitter().on('paid', call).emit('paid'),
  'a timer': (call) => void setTimeout(call),
  'a microtask': (call) => queueMicrotask(call),
  'forEach with an async function': (call) => [1, 2].forEach(async () => void (await call())),
  'a race that is over': (call) => Promise.race([sleep(5).then(call), null]),
  'a @Lock of another name without await': (call, { accounts }) => void accounts.locked('another', call),
  'a borrower without await': (call, { accounts, name }) => accounts.locked(name, () => void call()),
}

describe('a @Lock method that another one of the same name has started', () => {
  const served = new Served()
  const setUp = async (name) => {
    const keeper = await served.connect({ ttlMs: 60_000 })
    return { name, keeper, accounts: withKeeper(new Accounts(), keeper) }
  }

  for (const [name, start] of Object.entries(AWAITED))
    it(`borrows the lock through ${name}`, async () => {
      const parts = await setUp(name)
      const tokens = []
      const call = () => parts.accounts.locked(name, () => tokens.push(assertHeld(name).token))
      await parts.accounts.locked(name, async () => {
        await start(call, parts)
        assert.deepEqual(new Set(tokens), new Set([assertHeld().token]))
      })
    })

  for (const [name, start] of Object.entries(NOT_AWAITED))
    it(`queues if it comes from ${name}`, async () => {
      const parts = await setUp(name)
      const tokens = []
      const call = () => parts.accounts.locked(name, () => tokens.push(assertHeld(name).token))
      const first = await parts.accounts.locked(name, async () => {
        await start(call, parts)
        while (tokens.length === 0 && (await parts.keeper.get(name)).waiters.length === 0) await sleep(5)
        assert.deepEqual(tokens, [])
        return assertHeld().token
      })
      await parts.keeper.lock(name)
      assert.ok(tokens[0] > first)
    })

  it('queues if its caller has stopped waiting before its turn', async () => {
    const { accounts, name, keeper } = await setUp('given up')
    let hasRun = false
    await accounts.locked(name, async () => {
      const works = [() => assert.fail('declined'), () => (hasRun = true)]
      await Promise.all(works.map((work) => accounts.locked(name, work))).catch(String)
      while (!hasRun && (await keeper.get(name)).waiters.length === 0) await sleep(5)
      assert.equal(hasRun, false)
    })
    await keeper.lock(name)
    assert.ok(hasRun)
  })

  it('needs the option that its warning names if it is awaited through a callback', async (t) => {
    const { accounts, name } = await setUp('callback')
    const warned = new Promise((resolve) => t.mock.method(Logger.prototype, 'warn', resolve))
    let queued: Promise<unknown>
    await accounts.locked(name, async () => {
      queued = throughCallback(() => accounts.locked(name, String))
      assert.match(await warned, /Accounts.locked\(\) waits for .*borrow: true/)
      const borrowed = await throughCallback(() => accounts.borrowing(name, assertHeld))
      assert.equal(borrowed.token, assertHeld().token)
    })
    await queued
  })

  it('warns once that a borrowed lock ignores its maximum hold', async (t) => {
    const { accounts, name } = await setUp('limited')
    const { mock } = t.mock.method(Logger.prototype, 'warn', () => undefined)
    await accounts.limited(name)
    assert.equal(mock.callCount(), 0)
    await accounts.locked(name, async () => {
      for (const _ of [1, 2]) assert.equal(await accounts.limited(name), assertHeld().token)
    })
    assert.equal(mock.callCount(), 1)
    assert.match(mock.calls[0].arguments[0], /Accounts.limited\(\) borrows "limited" .* maxHoldMs/)
  })
})
