import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { TTL_MS, World } from './peer.js'

const MARGIN_MS = 2_000

/** The first renewal is sent after 3 s, and the one that overlaps it after 5.5 s. */
async function withTwoRenewalsInFlight() {
  const world = new World()
  const keeper = await world.connect({ lostMarginMs: MARGIN_MS })
  const { link } = world
  await world.clock.pass(6_900)
  assert.equal(link.count('keepAlive'), 2)
  return { clock: world.clock, keeper, link }
}

describe('a renewal that overlaps a slow one', () => {
  for (const [place, sentMs] of [3_000, 5_500].entries())
    it(`counts the lease from the sending of renewal ${place + 1} if that is acknowledged (P6)`, async () => {
      const { clock, keeper, link } = await withTwoRenewalsInFlight()
      link.renewed(link.requests[place])
      await clock.pass(sentMs + TTL_MS - MARGIN_MS - 6_900 - 1)
      assert.equal(keeper.session.state, 'unsure')
      await clock.pass(1)
      assert.equal(keeper.session.state, 'lost')
    })

  it('does not extend the lease if it is refused', async () => {
    const { clock, keeper, link } = await withTwoRenewalsInFlight()
    link.refuse(link.last('keepAlive'), 'NO_LEADER')
    await clock.pass(100)
    assert.equal(keeper.session.state, 'lost')
  })
})
