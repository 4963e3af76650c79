import assert from 'node:assert/strict'
import { it } from 'node:test'
import { testCluster } from '../../../src/testing/index.js'

const LAZY = {
  'an Observable': () => ({ subscribe: assert.fail, pipe: assert.fail }),
  *'a generator'() {
    yield assert.fail()
  },
  async *'an async generator'() {
    yield assert.fail()
  },
}

for (const [what, work] of Object.entries(LAZY))
  it(`work that returns ${what} is refused as unknown, and leaves no lock`, async () => {
    await using t = await testCluster({ nodes: 1 })
    const keeper = await t.connect()
    const refusal = { code: 'INVALID', outcome: 'unknown', message: /after the lock is released/ }
    await assert.rejects(keeper.withLock('lock', work), refusal)
    await assert.rejects(keeper.once('key', work, { ttl: '1h' }), refusal)
    await assert.rejects(keeper.once('key', assert.fail, { ttl: '1h' }), { name: 'NoResultError' })
    assert.notEqual(await keeper.tryLock('lock'), null)
  })

it('work may return a collection, or a client that can subscribe', async () => {
  await using t = await testCluster({ nodes: 1 })
  const keeper = await t.connect()
  for (const result of [[1], new Map().keys(), { subscribe() {} }])
    assert.equal(await keeper.withLock('lock', () => result), result)
})
