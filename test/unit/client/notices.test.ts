import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type ClaimNotice, NoticeKind } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { World } from './peer.js'

function lost(token: number, note = 'by hand'): { readonly notices: ClaimNotice[] } {
  return { notices: [{ kind: NoticeKind.LOST, token, note }] }
}

describe('what a client learns about its claims:', () => {
  it('a repeated grant is ignored if the claim was taken by force meanwhile', async () => {
    const world = new World()
    const keeper = await world.connect()
    const asked = keeper.lock('a')
    await world.clock.turn()
    // It is granted, but the reply is lost with the connection; meanwhile an operator takes it.
    world.link.break()
    await world.clock.pass(50)
    world.link.welcome()
    world.link.say(lost(7))
    await world.clock.turn()
    world.link.grant(world.link.last('acquire'), 7)
    await assert.rejects(asked, { name: 'LockLostError', token: 7, note: 'by hand' })
    // The next grant is not mistaken for it.
    const next = keeper.lock('a')
    await world.clock.turn()
    world.link.grant(world.link.last('acquire'), 8)
    assert.equal((await next).state, 'held')
  })

  it('an upgrade that was lost before its reply arrived ends the shared lock, too', async () => {
    const world = new World()
    const keeper = await world.connect()
    const reading = keeper.lock('a', { mode: 'shared' })
    await world.clock.turn()
    world.link.grant(world.link.last('acquire'), 7)
    const reader = await reading
    const upgrading = reader.upgrade()
    await world.clock.turn()
    world.link.say(lost(9))
    world.link.grant(world.link.last('acquire'), 9)
    await assert.rejects(upgrading, { name: 'LockLostError', token: 9 })
    assert.equal(reader.state, 'released')
  })

  it('a loss that is repeated with each welcome is reported once', async () => {
    const world = new World()
    const keeper = await world.connect()
    const asked = keeper.lock('a')
    await world.clock.turn()
    world.link.grant(world.link.last('acquire'), 7)
    const lock = await asked
    const states: string[] = []
    lock.onStateChange((state) => states.push(state))
    world.link.say(lost(7))
    world.link.say(lost(7))
    assert.deepEqual(states, ['lost'])
    assert.equal(await lock.release(), 'lost')
    assert.equal(world.link.count('release'), 0)
  })

  it('during a hand-over this program does not lead; if that is refused, it leads as before', async () => {
    const world = new World()
    const keeper = await world.connect()
    const campaign = keeper.election('a').campaign('me')
    await world.clock.turn()
    world.link.grant(world.link.last('acquire'), 7)
    const leader = await campaign
    const handing = leader.handOver(99)
    await world.clock.turn()
    assert.equal(leader.isLeader, false)
    assert.throws(() => leader.assertHeld(), { name: 'LockLostError' })
    world.link.refuse(world.link.last('release'), 'INVALID')
    await assert.rejects(handing, { code: 'INVALID' })
    assert.ok(leader.isLeader)
    // All notices are repeated, among them a loss.
    world.link.say(lost(7))
    assert.equal(leader.isLeader, false)
  })

  it('a session that is lost while a lock is being handed over ends the handle for good', async () => {
    const world = new World()
    const keeper = await world.connect()
    const campaign = keeper.election('a').campaign('me')
    await world.clock.turn()
    world.link.grant(world.link.last('acquire'), 7)
    const leader = await campaign
    const handing = leader.handOver(99)
    await world.clock.pass(20_000)
    assert.equal(await handing, 'lost')
    assert.equal(leader.isLeader, false)
    assert.equal(leader.signal.reason.name, 'LockLostError')
  })

  it('requests in progress fail when the keeper is closed, except releases', async () => {
    const world = new World()
    const keeper = await world.connect()
    const campaign = keeper.election('a').campaign('me')
    await world.clock.turn()
    world.link.grant(world.link.last('acquire'), 7)
    const leader = await campaign
    const proclaiming = assert.rejects(leader.proclaim('new'), { name: 'KeeperClosedError' })
    const forcing = assert.rejects(keeper.forceRelease('b'), { name: 'KeeperClosedError' })
    const releasing = leader.release()
    await world.clock.turn()
    const closing = keeper.close()
    await Promise.all([proclaiming, forcing])
    await world.clock.turn()
    world.link.answer(world.link.last('closeSession'), { $case: 'closeSession', value: {} })
    assert.equal(await releasing, 'released')
    await closing
  })
})
