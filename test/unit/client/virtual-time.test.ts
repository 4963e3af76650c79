import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { testCluster } from '../../../src/testing/index.js'

describe('in virtual time', () => {
  it('a handoff completes by itself', async () => {
    await using t = await testCluster()
    const [ann, bob] = [await t.connect(), await t.connect()]
    const exported = await (await ann.lock('a')).export()
    assert.equal((await bob.adopt(exported.reveal())).state, 'held')
  })

  it('a handoff has one adopter and passes the waiter, whenever the leader is killed (P5)', async () => {
    for (let seed = 1; seed <= 20; seed++) {
      await using t = await testCluster({ seed })
      const [ann, bob, eve] = [await t.connect(), await t.connect(), await t.connect()]
      const lock = await ann.lock('a')
      const granted: number[] = []
      ann.lock('a').then(
        ({ token }) => granted.push(token),
        () => undefined,
      )
      const adopting = lock.export().then((exported) =>
        Promise.all(
          [bob, eve].map((keeper) =>
            keeper.adopt(exported.reveal()).then(
              ({ token }) => token > lock.token,
              ({ code }) => code,
            ),
          ),
        ),
      )
      await t.advance(seed)
      await t.killLeader()
      assert.deepEqual((await t.advanceUntil(adopting)).sort(), ['NOT_HELD', true], `seed ${seed}`)
      assert.deepEqual(granted, [], `seed ${seed}`)
    }
  })

  it('a cron schedule runs each time once, across a failover', async () => {
    await using t = await testCluster()
    const minutes: number[] = []
    const options = { cron: '* * * * *', onError: assert.ifError }
    for (const keeper of [await t.connect(), await t.connect()])
      keeper.schedule('minutely', options, () => minutes.push(new Date(t.now).getUTCMinutes()))
    await t.advance('119s')
    await t.killLeader()
    await t.advance('70s')
    assert.deepEqual(minutes, [1, 2, 3])
  })
})
