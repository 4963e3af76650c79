import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { assertHeld, currentLock } from '../../../src/client/index.js'
import { Served, until } from './served.js'

async function deepDown(name?: string): Promise<string> {
  await setImmediate()
  return assertHeld(name).name
}

describe('the lock context', () => {
  const served = new Served()

  it('gives each of several concurrent tasks its own lock, and none to other code', async () => {
    const keeper = await served.connect()
    const tasks = [
      keeper.withLock('a', () => deepDown()),
      keeper.withLock('b', () => deepDown()),
      keeper.once('c', () => deepDown(), { ttl: '1m' }),
      new Promise((resolve, onError) =>
        keeper.schedule('d', { every: '1h', onError }, () => deepDown().then(resolve)),
      ),
    ]
    assert.deepEqual(await Promise.all(tasks), ['a', 'b', 'c', 'd'])
    assert.equal(currentLock(), undefined)
    await assert.rejects(deepDown(), { code: 'NOT_HELD' })
    await assert.rejects(
      keeper.withLock('a', () => deepDown('b')),
      /does not run under the lock on "b"/,
    )
  })

  it('fails when an outer lock is lost', async () => {
    const keeper = await served.connect()
    const nested = keeper.withLock('outer', (outer) =>
      keeper.withLock('inner', async () => {
        await keeper.forceRelease('outer')
        await until(() => outer.state === 'lost')
        assert.equal(await deepDown('inner'), 'inner')
        await assert.rejects(deepDown(), /"outer".* was lost/)
      }),
    )
    await assert.rejects(nested, { code: 'LOCK_LOST' })
  })

  it('fails in a task that outlives the lock, until that task has a lock of its own', async () => {
    const keeper = await served.connect()
    const [stray] = await keeper.withLock('short', (lock) => [
      until(() => lock.state === 'released').then(async () => {
        await assert.rejects(deepDown(), /has released/)
        return await keeper.withLock('next', () => deepDown())
      }),
    ])
    assert.equal(await stray, 'next')
  })
})
