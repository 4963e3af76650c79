import assert from 'node:assert/strict'
import { getEventListeners } from 'node:events'
import { it } from 'node:test'
import { testCluster } from '../../../src/testing/index.js'

const WAITS = {
  lock: (keeper, signal) => keeper.lock('taken', { signal }),
  'lock with retries': (keeper, signal) => keeper.lock('taken', { signal, waitMs: 0, retries: 1_000 }),
  once: (keeper, signal) => keeper.once('running', assert.fail, { ttl: '1h', signal }),
  campaign: (keeper, signal) => keeper.election('taken').campaign('', { signal }),
}

for (const [kind, wait] of Object.entries(WAITS))
  it(`adds one listener to a signal that many calls of ${kind} share, and removes it`, async () => {
    await using t = await testCluster({ nodes: 1 })
    const [holder, keeper] = [await t.connect(), await t.connect()]
    await holder.lock('taken')
    void holder.once('running', () => new Promise(() => {}), { ttl: '1h' })
    await t.advance('10ms')
    const controller = new AbortController()
    const waits = Array.from({ length: 50 }, () => wait(keeper, controller.signal).catch((reason) => reason))
    await t.advance('100ms')
    assert.equal(getEventListeners(controller.signal, 'abort').length, 1)
    controller.abort('enough')
    assert.deepEqual(new Set(await t.advanceUntil(Promise.all(waits))), new Set(['enough']))
    assert.equal(getEventListeners(controller.signal, 'abort').length, 0)
  })
