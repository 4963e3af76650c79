import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { cronTask, releaseOnShutdown } from '../../../src/client/index.js'
import { testCluster } from '../../../src/testing/index.js'

/** Two keepers, and work that runs until the test ends it. */
async function setUp() {
  const t = await testCluster({ nodes: 1 })
  const running = {}
  return Object.assign(t, {
    old: await t.connect(),
    next: await t.connect(),
    running,
    work: ({ signal }) => new Promise((end) => Object.assign(running, { signal, end })),
    /** Lets 100 ms pass, and says whether the promise has settled. */
    hasSettled: (promise) => Promise.race([promise.then(() => true), t.advance('100ms').then(() => false)]),
  })
}

describe('a keeper that is closed with finishMs', () => {
  it('lets work take further locks and read, and closes as soon as it has ended', async () => {
    await using t = await setUp()
    const request = t.old
      .withLock('first', t.work)
      .then(() => t.old.once('second', () => t.old.get('second'), { ttl: '1h', strict: true }))
    await t.advance('100ms')
    const closed = t.old.close({ finishMs: 60_000 })
    await t.advance('20s')
    assert.equal(t.running.signal.aborted, false)
    t.running.end()
    assert.equal((await request).holderCount, 1)
    assert.ok(await t.hasSettled(closed))
    await assert.rejects(t.old.lock('third'), { code: 'CLOSED' })
  })

  it('aborts the work afterwards, and keeps its lock beyond waitMs', async () => {
    await using t = await setUp()
    void t.old.withLock('job', t.work)
    await t.advance('100ms')
    let isClosed = false
    void t.old.close({ finishMs: 4_000, waitMs: 3_000 }).then(() => (isClosed = true))
    const seen = []
    for (const step of ['3900ms', '200ms', '2800ms', '200ms']) {
      await t.advance(step)
      seen.push(`${t.running.signal.aborted} ${(await t.next.get('job')).holderCount} ${isClosed}`)
    }
    assert.deepEqual(seen, ['false 1 false', 'true 1 false', 'true 1 false', 'true 1 true'])
  })

  it('does not wait for the work from which it is called', async () => {
    await using t = await setUp()
    assert.ok(await t.hasSettled(t.old.once('key', () => t.old.close({ finishMs: 60_000 }), { ttl: '1h' })))
  })

  it('lets a call that waits get its lock', async () => {
    await using t = await setUp()
    const taken = await t.next.lock('job')
    const request = t.old.withLock('job', () => 'paid')
    const closed = t.old.close({ finishMs: 60_000 })
    assert.equal(await t.hasSettled(closed), false)
    await taken.release()
    assert.equal(await request, 'paid')
    assert.ok(await t.hasSettled(closed))
  })

  for (const waitFor of ['work', 'release'] as const)
    it(`${waitFor === 'work' ? 'does not wait' : 'waits'} for a handle without work, given "${waitFor}"`, async () => {
      await using t = await setUp()
      const first = await t.old.lock('first')
      const closed = t.old.close({ finishMs: 60_000, waitFor })
      assert.equal(await t.hasSettled(closed), waitFor === 'work')
      if (waitFor === 'work') return
      const second = await t.old.lock('second')
      await first.release()
      assert.equal(await t.hasSettled(closed), false)
      await second.release()
      assert.ok(await t.hasSettled(closed))
    })

  it('stores the result of strict work whose key was taken by force', async () => {
    await using t = await setUp()
    const options = { ttl: '1h', strict: true } as const
    t.old.once('key', t.work, options).catch(String)
    await t.advance('100ms')
    await t.next.forceRelease('key')
    const closed = t.old.close({ finishMs: 60_000 })
    assert.equal(await t.hasSettled(closed), false)
    t.running.end('paid')
    await t.advanceUntil(closed)
    assert.equal(await t.next.once('key', assert.fail, options), 'paid')
  })

  it('tells a leader to stop at once, and keeps its name until it returns', async () => {
    await using t = await setUp()
    const led = t.old.election('leader').lead(t.work)
    await t.advance('100ms')
    const closed = t.old.close({ finishMs: 60_000 })
    assert.equal(t.running.signal.reason.code, 'CLOSED')
    await t.advance('5s')
    assert.equal(await t.next.tryLock('leader'), null)
    t.running.end()
    assert.ok(await t.hasSettled(Promise.all([led, closed])))
  })

  it('wins no campaign, and starts no run', async () => {
    await using t = await setUp()
    const taken = await t.next.lock(['leader', 'schedule'])
    const refused = assert.rejects(t.old.election('leader').campaign(''), { code: 'CLOSED' })
    const started = []
    const led = t.old.election('leader').lead(() => started.push('lead'))
    t.old.schedule('schedule', { every: '1s', onError: (error) => started.push(error) }, () =>
      started.push('run'),
    )
    const task = cronTask(t.old, 'task', { atLeast: '1m' }, () => started.push('task'))
    void t.old.withLock('job', t.work).catch(String)
    await t.advance('100ms')
    void t.old.close({ finishMs: 60_000 })
    await Promise.all([refused, led, taken.release()])
    await assert.rejects(t.old.election('other').campaign(''), { code: 'CLOSED' })
    assert.equal(await task(), null)
    await t.advance('3s')
    assert.deepEqual(started, [])
    assert.ok(await t.next.tryLock(['leader', 'schedule', 'task']))
  })

  for (const outageBefore of ['1s', '1m'])
    it(`does not use up that time for an idle schedule in an outage that began ${outageBefore} ago`, async () => {
      await using t = await setUp()
      t.old.schedule('job', { cron: '0 0 29 2 *', onError() {} }, t.work)
      await t.advance('1s')
      t.cutOff(t.old)
      await t.advance(outageBefore)
      const closed = t.old.close({ finishMs: 3_600_000 })
      await t.advance('20s')
      assert.ok(await t.hasSettled(closed))
    })

  it('waits through an outage until the end of a run is recorded', async () => {
    await using t = await setUp()
    const errors = []
    t.old.schedule('job', { every: '1h', onError() {} }, t.work)
    await t.advance('1s')
    t.cutOff(t.old)
    const closed = t.old.close({ finishMs: 3_600_000 })
    t.running.end()
    await t.advance('1m')
    assert.equal(await t.hasSettled(closed), false)
    await t.reconnect(t.old)
    await t.advance('10s')
    assert.ok(await t.hasSettled(closed))
    t.next.schedule('job', { every: '1h', onError: (error) => errors.push(error) }, t.work)
    await t.advance('1m')
    assert.deepEqual(errors, [])
  })

  it('refuses an invalid time, and stays open', async () => {
    await using t = await setUp()
    const refusal = { code: 'INVALID', message: /^finishMs is -1/ }
    await assert.rejects(t.old.close({ finishMs: -1 }), refusal)
    assert.throws(() => releaseOnShutdown(t.old, { finishMs: -1 }), refusal)
    assert.ok(await t.old.tryLock('job'))
  })
})
