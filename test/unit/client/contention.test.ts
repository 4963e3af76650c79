import assert from 'node:assert/strict'
import { before, describe, it } from 'node:test'
import cron from 'node-cron'
import { assertHeld, cronTask, type Keeper, type KeeperEvent } from '../../../src/client/index.js'
import { Served, until, waiting } from './served.js'

describe('when a lock is taken', () => {
  const served = new Served()
  let ann: Keeper
  let bob: Keeper
  before(async () => {
    ann = await served.connect({ label: 'ann' })
    bob = await served.connect()
  })

  it('tryLock resolves with null, or waits for waitMs', async () => {
    const lock = await ann.tryLock('try')
    assert.equal(await bob.tryLock('try'), null)
    assert.equal(await bob.tryLock('try', { waitMs: 20 }), null)
    assert.equal(await bob.tryLock('try', { retries: 2, retryDelayMs: 1 }), null)
    const next = bob.tryLock('try', { waitMs: 60_000 })
    await waiting(ann, 'try', 1)
    await lock!.release()
    assert.equal((await next)?.state, 'held')
  })

  it('retries end with the holder in their error, with a signal, or with the lock', async () => {
    const lock = await ann.lock('retried')
    const options = { waitMs: 0, retries: 2, retryDelayMs: 1 }
    await assert.rejects(bob.lock(['free', 'retried'], options), {
      name: 'RetriesExhaustedError',
      code: 'TIMEOUT',
      message: /\(3 × TIMEOUT\); ann has held "retried" for \d+ ms \(token \d+\)/,
    })
    const signal = AbortSignal.timeout(50)
    await assert.rejects(bob.lock('retried', { ...options, retryDelayMs: 600_000, signal }), {
      name: 'TimeoutError',
    })
    for (const call of [
      () => bob.lock('', options),
      () => bob.lock('free', { retries: Number.POSITIVE_INFINITY }),
    ])
      await assert.rejects(call, { name: 'RefusedError', code: 'INVALID' })
    const next = bob.lock('retried', { ...options, retries: 100 })
    assert.equal(await bob.tryLock('retried'), null)
    await lock.release()
    assert.equal((await next).state, 'held')
  })

  it('a mutex holds back only work with the same key', async () => {
    const orders = bob.mutex('orders/')
    const nameOf = orders.wrap(
      (_: { id: number }) => assertHeld().name,
      ({ id }) => id,
    )
    const [same] = await ann.mutex('orders/').run(1, async () => {
      assert.equal(await orders.tryRun(1, () => 'ran'), null)
      assert.equal(await orders.tryRun(2, () => 'ran'), 'ran')
      const same = nameOf({ id: 1 })
      await waiting(ann, 'orders/1', 1)
      return [same]
    })
    assert.equal(await same, 'orders/1')
    await assert.rejects(nameOf({} as never), /the key is undefined/)
  })

  it('a task of node-cron is skipped, even after the other host has finished', async (t) => {
    const results: unknown[] = []
    for (const [k, keeper] of [ann, bob].entries()) {
      const task = cron.createTask(
        '0 2 * * *',
        cronTask(keeper, 'task', { atLeast: '1h' }, () => k),
      )
      t.after(() => task.destroy())
      results.push(await task.execute())
    }
    assert.deepEqual(results, [0, null])
  })

  it('a steal is reported to the keeper of the holder', async () => {
    const events: KeeperEvent[] = []
    ann.onEvent((event) => events.push(event))
    const { token } = await ann.lock('stolen')
    await bob.lock('stolen', { steal: true })
    await until(() => events.some((event) => event.kind === 'forced' && event.error.token === token))
  })
})
