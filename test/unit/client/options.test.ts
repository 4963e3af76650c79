import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { consumeOnce } from '../../../src/client/guards/index.js'
import { connect, cronTask } from '../../../src/client/index.js'
import { Served } from './served.js'

describe('options from plain JavaScript', () => {
  const served = new Served()
  const never = (): never => assert.fail('ran')

  it('are refused if a number without a unit could be seconds', async () => {
    const keeper = await served.connect()
    const calls = [
      (ttl) => keeper.once('x', never, { ttl }),
      (ttl) => consumeOnce(keeper, { key: String, ttl }, never),
      (atLeast) => cronTask(keeper, 'x', { atLeast }, never),
      (every) => keeper.schedule('x', { every, onError: never }, never),
      (atMost) => keeper.schedule('x', { every: '1h', atMost, onError: never }, never),
      (atLeast) => keeper.schedule('x', { every: '1h', atLeast, onError: never }, never),
    ]
    for (const call of calls)
      for (const number of [1, 1.5, 3_600, 2_678_400])
        await assert.rejects(async () => call(number), { code: 'INVALID', message: RegExp(`'${number}s'`) })
    for (const ttl of [2_678_401, '3600ms'])
      assert.equal(await consumeOnce(keeper, { key: String, ttl }, () => 'done')(ttl), 'done')
  })

  it('are refused by every call if one is unknown, or if they are not an object', async () => {
    const keeper = await served.connect()
    const lock = await keeper.lock('held', { mode: 'shared' })
    const calls: ((options: never) => unknown)[] = [
      (options) => connect(served.address, options),
      (options) => keeper.lock('x', options),
      (options) => keeper.tryLock('x', options),
      (options) => keeper.withLock('x', options, never),
      (options) => keeper.semaphore('x', options),
      (options) => keeper.semaphore('x', { capacity: 1 }).acquire(options),
      (options) => keeper.election('x').campaign('', options),
      (options) => keeper.election('x').observe(options).next(),
      (options) => keeper.group('x').join('', options),
      (options) => keeper.group('x').stay('', options),
      (options) => keeper.countDown('x', 1).arrive('', options),
      (options) => keeper.barrier('x', 1).enter('', options),
      (options) => keeper.countDown('x', 1).wait(options),
      (options) => keeper.once('x', never, options),
      (options) => keeper.schedule('x', options, never),
      (options) => keeper.watch('x', options).next(),
      (options) => keeper.list('x', options),
      (options) => keeper.forceRelease('x', options),
      (options) => keeper.requestRelease('x', options),
      (options) => keeper.suspend('x', options),
      (options) => keeper.resume('x', options),
      (options) => lock.upgrade(options),
      (options) => lock.release(options),
    ]
    const refusal = {
      code: 'INVALID',
      message: /^(unknown option 'timeout'|.* not a number); this call takes \w+/,
    }
    for (const call of calls)
      for (const options of [{ timeout: 5_000 }, 5_000])
        await assert.rejects(async () => await call(options as never), refusal, String(call))
    assert.equal(lock.state, 'held')
  })

  it('are refused if withLock would have to ignore them', async () => {
    const keeper = await served.connect()
    await assert.rejects(keeper.withLock('x', { ifAvailable: true } as never, never), /use tryLock/)
    await assert.rejects(keeper.withLock('x', never as never, { waitMs: 1 } as never), /after the work/)
  })

  it('are refused if the addresses, the names or the work have the wrong type', async () => {
    const keeper = await served.connect()
    for (const wrong of [undefined, null, 42, {}, [42]] as never[]) {
      await assert.rejects(connect(wrong), { code: 'INVALID' })
      await assert.rejects(keeper.lock(wrong), { code: 'INVALID' })
      await assert.rejects(keeper.withLock('x', {}, wrong), { code: 'INVALID' })
    }
  })
})
