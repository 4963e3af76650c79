import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { connectWith } from '../../src/client/connect.js'
import { FIRST_WINDOW } from '../../src/client/session/attempt-window.js'
import { led, TTL_MS, World } from './peer.js'

const MORE = 50
const RENEWAL_MS = TTL_MS / 3

/** More sessions than the window has room for, all attached to n1, which then sends nothing by itself. */
async function crowd(count = FIRST_WINDOW + MORE) {
  const world = new World()
  world.onDial = (link) => link.welcome()
  const opening = Array.from({ length: count }, () =>
    connectWith(world.ports, 'n1:1,n2:1,n3:1', { ttlMs: TTL_MS }),
  )
  await world.clock.pass(0)
  const keepers = await Promise.all(opening)
  world.onDial = () => undefined
  const at = (node: number) => world.links.filter((link) => link.nodeId === node)
  return { world, keepers, at }
}

describe('the sessions of a process that look for another node at once', () => {
  it('move to a new leader no faster than it welcomes them', async () => {
    const { world, keepers, at } = await crowd()
    for (const link of at(1)) link.say({ topology: led(2) })
    await world.clock.pass(100)
    assert.equal(at(2).length, FIRST_WINDOW)

    at(2)[0]!.welcome()
    await world.clock.pass(500)
    assert.equal(at(2).length, FIRST_WINDOW + 2)

    for (const link of at(2).slice(1, 10)) link.welcome()
    await world.clock.turn()
    assert.equal(at(2).length, FIRST_WINDOW + 2 + 9, 'slower welcomes do not widen the window')

    world.onDial = (link) => link.welcome()
    for (const link of at(2).slice(10)) link.welcome()
    await world.clock.pass(0)
    assert.ok(keepers.every(({ session }) => session.nodeId === 2))
  })

  it('move in a few round trips to a node that is distant, but not busy', async () => {
    const { world, keepers, at } = await crowd(7 * FIRST_WINDOW)
    world.onDial = (link) => void world.clock.after(400, () => link.welcome())
    for (const link of at(1)) link.break()
    await world.clock.pass(3 * 400 + 100)
    assert.ok(keepers.every(({ session }) => session.nodeId === 2))
  })

  it('send no further hello if their slow node replies after all', async () => {
    const { world, keepers, at } = await crowd()
    await world.clock.pass(RENEWAL_MS + 600)
    for (const link of at(1)) link.renewed()
    await world.clock.pass(100)
    assert.equal(at(2).length, FIRST_WINDOW)
    assert.ok(at(2).every(({ closed }) => closed))
    assert.ok(keepers.every(({ session }) => session.nodeId === 1 && session.state === 'held'))
  })

  it('all skip a dead node when the first of them has waited for it in vain', async () => {
    const { world, keepers, at } = await crowd()
    world.onDial = (link) => link.nodeId === 3 && link.welcome()
    for (const link of at(1)) link.break()
    await world.clock.pass(2_500)
    assert.equal(at(2).length, FIRST_WINDOW)
    assert.ok(keepers.every(({ session }) => session.nodeId === 3))
  })

  it('give up their turns when they are closed', async () => {
    const { world, keepers, at } = await crowd()
    for (const link of at(1)) link.say({ topology: led(2) })
    await world.clock.pass(100)
    for (const keeper of keepers) void keeper.close()
    await world.clock.turn()
    for (const link of at(1))
      link.answer(link.last('closeSession'), { $case: 'closeSession', value: {} } as never)
    await world.clock.turn()
    const again = await world.connect({}, 'n2:1')
    assert.deepEqual([again.session.nodeId, at(2).length], [2, FIRST_WINDOW + 1])
  })
})
