import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { reportProgress } from '../../../src/client/index.js'
import { testCluster } from '../../../src/testing/index.js'

const SILENT = { logger: { info() {}, warn() {} } }

describe('a maximum hold', () => {
  it('ends the handle a margin and a lock delay before the next grant (P6)', async () => {
    await using t = await testCluster()
    const [keeper, other] = [await t.connect(), await t.connect()]
    const lock = await keeper.lock('a', { maxHoldMs: 60_000, lockDelayMs: 2_000 })
    let lostMs = 0
    lock.signal.onabort = () => (lostMs = +t.now)
    await t.advance('59s')
    assert.ok(lock.state === 'held' && lock.remainingMs <= 1_000)
    const grantedMs = await t.advanceUntil(other.lock('a').then(() => +t.now))
    assert.equal(lock.signal.reason.maxHoldMs, 60_000)
    assert.ok(grantedMs - lostMs >= 2_500 && grantedMs - lostMs < 3_000, `${grantedMs - lostMs} ms`)
  })

  it('restarts at each report of progress, and names itself in the error of withLock and once', async () => {
    await using t = await testCluster({ nodes: 1 })
    const keeper = await t.connect(SILENT)
    const work = async () => {
      for (let step = 0; step < 5; step++) {
        await t.advance('800ms')
        reportProgress()
      }
      await t.advance('2s')
      assert.throws(() => reportProgress(), { code: 'LOCK_LOST', maxHoldMs: 1_000 })
      return 'result'
    }
    const expected = { outcome: 'done', result: 'result', maxHoldMs: 1_000, message: /maximum hold of 1s/ }
    await assert.rejects(keeper.withLock('a', { maxHoldMs: 1_000 }, work), expected)
    const options = { ttl: '1h', strict: true, lockDelayMs: 0 } as const
    await assert.rejects(keeper.once('b', work, { ...options, maxHoldMs: 1_000 }), expected)
    assert.equal(await keeper.once('b', assert.fail, options), 'result')
  })

  it('leaves the cooldown if a reentrant request is on its way, or the keeper is closed at the loss', async () => {
    await using t = await testCluster({ nodes: 1 })
    const [keeper, other] = [await t.connect(), await t.connect()]
    const options = { owner: 'x', reentrant: true }
    await keeper.lock('a', { ...options, maxHoldMs: 500, lockDelayMs: 60_000 })
    t.cutOff(keeper)
    const inner = assert.rejects(keeper.lock('a', options), { maxHoldMs: 500 })
    await t.advance('1s')
    await t.reconnect(keeper)
    await t.advanceUntil(inner)
    const closing = await keeper.lock('b', { maxHoldMs: 500, lockDelayMs: 60_000 })
    closing.signal.onabort = () => void keeper.close({ waitMs: 1 })
    await t.advance('3s')
    for (const name of ['a', 'b']) {
      const { holderCount, cooldownLeftMs } = await other.get(name)
      assert.ok(holderCount === 0 && cooldownLeftMs > 50_000, name)
    }
  })

  it('restarts for every handle of a reentrant lock, and reports no work after the keeper is closed', async () => {
    await using t = await testCluster({ nodes: 1 })
    const keeper = await t.connect(SILENT)
    const topics: string[] = []
    keeper.onReport(({ topic }) => topics.push(topic))
    const options = { owner: 'x', reentrant: true }
    const outer = await keeper.lock('a', { ...options, maxHoldMs: 1_000 })
    const inner = await new Promise((begun) =>
      keeper.withLock('a', options, (lock) => new Promise(() => begun(lock))),
    )
    for (const _ of [1, 2, 3]) await t.advance('800ms').then(() => reportProgress(inner))
    assert.equal(outer.state, 'held')
    await t.advance('2s')
    await keeper.close()
    await t.advance('1m')
    assert.deepEqual(topics, ['maxHold'])
  })

  it('lets a leader campaign again, follows an upgrade, and must be a duration', async () => {
    await using t = await testCluster({ nodes: 1 })
    const keeper = await t.connect()
    let terms = 0
    void keeper.election('e').lead(() => terms++, { maxHoldMs: 4_000 })
    const writer = await (await keeper.lock('a', { mode: 'shared', maxHoldMs: 1_000 })).upgrade()
    await t.advance('6s')
    assert.deepEqual([terms, writer.state], [2, 'lost'])
    for (const maxHoldMs of [0, -1, Number.NaN, 'soon'])
      await assert.rejects(keeper.lock('b', { maxHoldMs }), { code: 'INVALID', message: /maxHoldMs/ })
  })
})
