import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { testCluster } from '../../../src/testing/index.js'

describe('a lazy keeper in an outage', () => {
  it('tries again at each call of opened(), before its first session and after a loss', async () => {
    await using t = await testCluster({ nodes: 1 })
    const keeper = await t.connect({ lazy: true })
    for (const _ of ['before', 'after']) {
      t.cutOff(keeper)
      await t.advance('20s')
      await assert.rejects(t.advanceUntil(keeper.opened()), { code: 'NOT_CONNECTED' })
      await t.reconnect(keeper)
      await t.advanceUntil(keeper.opened())
      assert.equal(keeper.session.state, 'held')
    }
  })

  it('warns at growing intervals for each observer that has no onOutage', async (test) => {
    const { mock } = test.mock.method(process, 'emitWarning', () => undefined)
    const warnings = (name: string): number =>
      mock.calls.filter((call) => `${call.arguments[0]}`.includes(`"${name}" keeps failing`)).length
    await using t = await testCluster({ nodes: 1 })
    const keeper = await t.connect({ lazy: true })
    const subscriber = { onNext: test.mock.fn(), onError: assert.ifError }
    keeper.election('begun').onLeader(subscriber)
    await t.advance('1s')
    t.cutOff(keeper)
    keeper.election('leader').onLeader(subscriber)
    keeper.group('group').onChange(subscriber)
    keeper.election('handled').onLeader(subscriber, { onOutage() {} })
    await t.advance('130s')
    assert.deepEqual(['begun', 'leader', 'group', 'handled'].map(warnings), [3, 3, 3, 0])
    await t.reconnect(keeper)
    await t.advance('30s')
    assert.equal(subscriber.onNext.mock.callCount(), 4)
  })
})
