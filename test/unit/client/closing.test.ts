import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { runInLockContext } from '../../../src/client/index.js'
import { testCluster } from '../../../src/testing/index.js'

const QUIET = { info() {}, warn() {} }

/** Two keepers, and work that runs until the test ends it. */
async function setUp() {
  const t = await testCluster({ nodes: 1 })
  const [keeper, other] = [await t.connect({ ttlMs: 2_000, logger: QUIET }), await t.connect()]
  const running = {}
  return Object.assign(t, {
    keeper,
    other,
    running,
    work: ({ signal }) => new Promise((end) => Object.assign(running, { signal, end })),
    holders: async (name) => (await other.get(name)).holderCount,
    /** Says how long the promise has taken, in whole seconds of virtual time. */
    secondsOf: async (promise) => {
      const beganMs = t.now.getTime()
      await promise
      return Math.round((t.now.getTime() - beganMs) / 1_000)
    },
  })
}

describe('a keeper that is closed', () => {
  const WRAPPERS = {
    withLock: (keeper, work) => keeper.withLock('job', work),
    once: (keeper, work) => keeper.once('job', work, { ttl: '1h' }),
    lead: (keeper, work) => keeper.election('job').lead(work),
    schedule: async (keeper, work) => keeper.schedule('job', { every: '1h', onError() {} }, work),
    'await using': async (keeper, work) => {
      await using permit = await keeper.semaphore('job', { capacity: 1 }).acquire()
      await work(permit)
    },
    'an upgrade': (keeper, work) =>
      keeper.withLock('job', { mode: 'shared' }, async (reader) => {
        const writer = await reader.upgrade()
        await work(writer).finally(() => writer.release())
      }),
    'a lock whose taker has released its own': (keeper, work) =>
      keeper.withLock('parent', async (parent) => {
        const child = await keeper.lock('job')
        await parent.release()
        await work(child).finally(() => child.release())
      }),
    'a lock whose taker has lost its own': (keeper, work) =>
      keeper.withLock('parent', async () => {
        const child = await keeper.lock('job')
        await keeper.forceRelease('parent')
        await work(child).finally(() => child.release())
      }),
    finally: async (keeper, work) => {
      const lock = await keeper.lock('job')
      await work(lock).finally(() => lock.release())
    },
  }

  for (const [wrapper, run] of Object.entries(WRAPPERS))
    for (const isLate of [false, true])
      it(`aborts the work of ${wrapper}, and keeps its lock until it ends ${isLate ? 'after' : 'within'} waitMs`, async () => {
        await using t = await setUp()
        run(t.keeper, t.work).catch(String)
        await t.advance('1s')
        const closed = t.keeper.close({ waitMs: 5_000 })
        assert.equal(t.running.signal.reason.code, 'CLOSED')
        await t.advance(isLate ? '6s' : '4s')
        if (isLate) await closed.then(() => t.advance('1m'))
        assert.equal(await t.holders('job'), 1)
        t.running.end('paid')
        await t.advance('100ms')
        assert.equal(await t.holders('job'), 0)
        await closed
        assert.equal((await t.other.sessions().next()).value.id, t.other.session.id, 'its session has ended')
        if (wrapper === 'once') assert.equal(await WRAPPERS.once(t.other, assert.fail), 'paid')
      })

  const HANDLES = {
    lock: (keeper) => keeper.tryLock('job', { lockDelayMs: 20_000 }),
    permit: (keeper) => keeper.semaphore('job', { capacity: 1 }).acquire(),
    leadership: (keeper) => keeper.election('job').campaign(''),
  }
  for (const [kind, take] of Object.entries(HANDLES)) {
    it(`waits two seconds for a ${kind}, reports it, and keeps it until it is released`, async () => {
      await using t = await setUp()
      const reports = []
      t.keeper.onReport(({ topic, names }) => reports.push([topic, names]))
      const held = await take(t.keeper)
      assert.equal(await t.secondsOf(t.keeper.close()), 2)
      assert.deepEqual([held.signal.reason.code, reports], ['CLOSED', [['unreleased', ['job']]]])
      await t.advance('1m')
      assert.equal(await t.holders('job'), 1)
      assert.equal(await t.advanceUntil(held.release()), 'released')
      assert.equal(await t.holders('job'), 0)
    })

    it(`frees a ${kind} at once with waitFor: 'work'`, async () => {
      await using t = await setUp()
      await take(t.keeper)
      assert.equal(await t.secondsOf(t.keeper.close({ waitFor: 'work' })), 0)
      assert.equal(await t.holders('job'), 0)
    })
  }

  it('lets a handle expire after five minutes, with its lock delay', async () => {
    await using t = await setUp()
    const lock = await HANDLES.lock(t.keeper)
    await t.keeper.close()
    const seconds = await t.secondsOf(t.advanceUntil(t.other.lock('job'), '6m'))
    assert.ok(seconds >= 320 && seconds <= 323, `${seconds}`)
    assert.deepEqual([lock.state, await lock.release()], ['lost', 'lost'])
  })

  it('renews for scoped work beyond five minutes, and then frees only what that releases', async () => {
    await using t = await setUp()
    await HANDLES.lock(t.keeper)
    t.keeper.withLock('scoped', t.work).catch(String)
    await t.advance('100ms')
    await t.keeper.close()
    await t.advance('6m')
    assert.equal(await t.holders('scoped'), 1)
    t.running.end()
    await t.advanceUntil(t.other.lock('scoped'), '100ms')
    assert.ok((await t.secondsOf(t.advanceUntil(t.other.lock('job')))) >= 20)
  })

  it('keeps a handle after a function has run in its context', async () => {
    await using t = await setUp()
    void runInLockContext(await t.keeper.lock('job'), t.work)
    await t.keeper.close()
    t.running.end()
    await t.advance('10s')
    assert.equal(await t.holders('job'), 1)
  })

  it('ends a membership at once, also in a block and next to a lock that it keeps', async () => {
    await using t = await setUp()
    await t.keeper.lock('job')
    await using _member = await t.keeper.group('workers').join('')
    void t.keeper.close({ waitMs: 5_000 })
    await t.advance('100ms')
    assert.deepEqual(await t.other.group('workers').members(), [])
  })

  for (const wrapper of ['an upgrade', 'a lock whose taker has lost its own'])
    it(`frees nothing with waitFor: 'work' before the function with ${wrapper} has ended`, async () => {
      await using t = await setUp()
      await t.keeper.lock('for life')
      WRAPPERS[wrapper](t.keeper, t.work).catch(String)
      await t.advance('1s')
      await t.keeper.close({ waitFor: 'work' })
      await t.advance('10s')
      assert.equal(await t.holders('job'), 1)
      t.running.end()
      await t.advanceUntil(t.other.lock(['job', 'for life']), '100ms')
    })

  it('has everything freed at the teardown of its test cluster, without a wait or a report', async () => {
    const t = await setUp()
    const [kept, open] = [await t.keeper.lock('kept'), await t.other.lock('open')]
    await t.keeper.close()
    t.other.onReport(assert.fail)
    assert.equal(await t.secondsOf(t.close()), 0)
    assert.deepEqual([await kept.release(), await open.release()], ['released', 'released'])
  })

  it('refuses an unknown waitFor, and stays open', async () => {
    await using t = await setUp()
    await assert.rejects(t.keeper.close({ waitFor: 'all', waitMs: 1 }), { code: 'INVALID' })
    assert.ok(await t.keeper.tryLock('job'))
  })

  it('does not wait for the work from which it is called, and keeps its lock', async () => {
    await using t = await setUp()
    const seen = []
    const work = async () => seen.push(await t.secondsOf(t.keeper.close()), await t.holders('job'))
    await assert.rejects(t.keeper.withLock('job', work), { outcome: 'done' })
    const second = await t.connect()
    {
      await using _lock = await second.lock('job')
      seen.push(await t.secondsOf(second.close()), await t.holders('job'))
    }
    assert.deepEqual([...seen, await t.holders('job')], [0, 1, 2, 1, 0])
  })

  it('does not wait for what the work of another keeper has taken, if that work closes it', async () => {
    await using t = await setUp()
    await t.other.withLock('parent', async () => {
      await using _lock = await t.keeper.lock('job')
      assert.equal(await t.secondsOf(t.keeper.close()), 0)
      assert.equal(await t.holders('job'), 1)
    })
  })

  it('frees the lock of hung work at its maximum hold, and reports that work before', async () => {
    await using t = await setUp()
    const topics = []
    t.keeper.onReport(({ topic }) => topics.push(topic))
    void t.keeper.withLock('job', { maxHoldMs: 20_000 }, t.work)
    await t.advance('100ms')
    await t.keeper.close()
    assert.equal(await t.secondsOf(t.advanceUntil(t.other.lock('job'))), 18)
    assert.deepEqual(topics, ['stillStopping', 'maxHold'])
  })

  it('keeps the lock through an outage that is shorter than the TTL', async () => {
    await using t = await setUp()
    const keeper = await t.connect({ ttlMs: 30_000 })
    void keeper.withLock('job', t.work)
    await t.advance('100ms')
    await keeper.close()
    t.cutOff(keeper)
    await t.advance('20s')
    await t.reconnect(keeper)
    await t.advance('1m')
    assert.equal(await t.holders('job'), 1)
  })

  it('starts no work under a lock that was granted just before', async () => {
    await using t = await setUp()
    const first = t.keeper.lock('first').then(() => t.keeper.close())
    await assert.rejects(t.keeper.withLock('second', assert.fail), { code: 'CLOSED', outcome: 'notDone' })
    await first
    assert.equal(await t.holders('second'), 0)
  })

  it('leaves the queues and starts no work meanwhile', async () => {
    await using t = await setUp()
    await using _running = await t.keeper.lock('job')
    const refused = assert.rejects(t.keeper.lock('job'), { code: 'CLOSED' })
    await t.advance('100ms')
    void t.keeper.close({ waitMs: 5_000 })
    await Promise.all([refused, assert.rejects(t.keeper.lock('new'), { code: 'CLOSED' }), t.advance('100ms')])
    const { holderCount, waiters } = await t.other.get('job')
    assert.deepEqual([holderCount, waiters], [1, []])
  })
})
