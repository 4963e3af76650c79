import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { testCluster } from '../../../src/testing/index.js'

function warningsOf({ mock }) {
  const codes = []
  mock.method(process, 'emitWarning', (_, options) => codes.push(options?.code))
  return codes
}

describe('a keeper that is closed with waitMs', () => {
  const WRAPPERS = {
    withLock: (keeper, work) => keeper.withLock('job', work),
    once: (keeper, work) => keeper.once('job', work, { ttl: '1h', strict: true }),
    lead: (keeper, work) => keeper.election('job').lead(work),
    schedule: async (keeper, work) => keeper.schedule('job', { every: '1h', onError() {} }, work),
    'await using': async (keeper, work) => {
      await using permit = await keeper.semaphore('job', { capacity: 1 }).acquire()
      await work(permit)
    },
    finally: async (keeper, work) => {
      const lock = await keeper.lock('job')
      await work(lock).finally(() => lock.release())
    },
  }

  for (const [wrapper, run] of Object.entries(WRAPPERS))
    for (const ends of [true, false])
      it(`aborts the work of ${wrapper}, and keeps its lock until ${ends ? 'it ends' : 'the limit'}`, async (context) => {
        const warnings = warningsOf(context)
        await using t = await testCluster({ nodes: 1 })
        const [keeper, other] = [await t.connect({ ttlMs: 2_000 }), await t.connect()]
        const running = {}
        run(keeper, ({ signal }) => new Promise((end) => Object.assign(running, { signal, end }))).catch(
          String,
        )
        await t.advance('1s')
        const closed = keeper.close({ waitMs: 5_000, ...(wrapper === 'finally' && { waitFor: 'release' }) })
        assert.equal(running.signal.reason.code, 'CLOSED')
        await t.advance('4s')
        assert.equal((await other.get('job')).holderCount, 1)
        if (ends) running.end('paid')
        await t.advance(ends ? '100ms' : '1100ms')
        assert.equal((await other.get('job')).holderCount, 0)
        await closed
        assert.deepEqual(warnings, ends ? [] : ['LOCKKEEPER_WORK_STILL_RUNS'])
        if (wrapper === 'once')
          assert.equal(
            await WRAPPERS.once(other, assert.fail).catch(({ code }) => code),
            ends ? 'paid' : 'NO_RESULT',
          )
      })

  it('leaves the queues and starts no work meanwhile', async () => {
    await using t = await testCluster({ nodes: 1 })
    const [keeper, other] = [await t.connect(), await t.connect()]
    await using _running = await keeper.lock('job')
    const refused = assert.rejects(keeper.lock('job'), { code: 'CLOSED' })
    await t.advance('100ms')
    void keeper.close({ waitMs: 5_000 })
    await Promise.all([refused, assert.rejects(keeper.lock('new'), { code: 'CLOSED' }), t.advance('100ms')])
    const { holderCount, waiters } = await other.get('job')
    assert.deepEqual([holderCount, waiters], [1, []])
  })

  it('does not wait for a handle without work', async () => {
    await using t = await testCluster({ nodes: 1 })
    const keeper = await t.connect()
    await keeper.lock('idle')
    void keeper.close({ waitMs: 5_000 })
    await t.advance('100ms')
    assert.ok(await (await t.connect()).tryLock('idle'))
  })
})

describe('the end of "await using"', () => {
  const BLOCKS = {
    'warns of an expiry': (lock, t) => t.expire(lock),
    'warns of a release by force': async (lock, t) => (await t.connect()).forceRelease(lock.name),
    'warns if the signal was checked only before the loss': (lock, t) =>
      lock.signal.aborted || t.expire(lock),
    'is silent without a loss': () => {},
    'is silent after a release': (lock) => lock.release(),
    'is silent if assertHeld has thrown': (lock, t) =>
      t.expire(lock).then(() => assert.throws(() => lock.assertHeld())),
    'is silent if release has reported the loss': (lock, t) => t.expire(lock).then(() => lock.release()),
    'is silent if the signal has a listener': (lock, t) =>
      lock.signal.addEventListener('abort', String) ?? t.expire(lock),
  }
  for (const [title, block] of Object.entries(BLOCKS))
    it(title, async (context) => {
      const warnings = warningsOf(context)
      await using t = await testCluster({ nodes: 1 })
      {
        await using lock = await (await t.connect()).lock('job')
        await block(lock, t)
      }
      assert.deepEqual(warnings, title.startsWith('warns') ? ['LOCKKEEPER_UNSEEN_LOSS'] : [])
    })

  it('calls a disposer that the program has put in place of ours', async () => {
    await using t = await testCluster({ nodes: 1 })
    const lock = await (await t.connect()).lock('job')
    const dispose = lock[Symbol.asyncDispose].bind(lock)
    const states = []
    lock[Symbol.asyncDispose] = () => dispose().then(() => void states.push(lock.state))
    {
      await using _wrapped = lock
    }
    assert.deepEqual(states, ['released'])
  })
})
