import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { LockLostError, SessionLostError, UnreachableError } from '../../../src/client/errors.js'
import type { Keeper } from '../../../src/client/keeper.js'
import type { Lock } from '../../../src/client/primitives/locks/lock.js'
import { SessionEndReason } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { SESSION, World } from './peer.js'

const MARGIN_MS = 450

async function lockOn(world: World, keeper: Keeper, name: string, token: number): Promise<Lock> {
  const promise = keeper.lock(name)
  await world.clock.turn()
  world.link.grant(world.link.last('acquire'), token)
  return promise
}

describe('the holder knows first (P6, fault 51)', () => {
  it('becomes unsure, then lost, before the cluster could expire a session without renewals', async () => {
    const world = new World()
    const keeper = await world.connect()
    const lock = await lockOn(world, keeper, 'a', 7)
    const openedMs = world.clock.nowMs()
    const states: string[] = []
    lock.onStateChange((state) => states.push(`${state} at ${world.clock.nowMs() - openedMs}`))
    const { signal } = lock
    await world.clock.pass(9_000)
    assert.deepEqual(states, ['unsure at 6000', `lost at ${9_000 - MARGIN_MS}`])
    assert.ok(signal.aborted)
    assert.ok(signal.reason instanceof LockLostError)
    assert.doesNotMatch(signal.reason.message, /paused/)
    assert.throws(() => lock.assertHeld(), LockLostError)
  })

  it('notifies the other locks if a listener releases some', async () => {
    const world = new World()
    const keeper = await world.connect()
    const locks: Lock[] = []
    for (const [k, name] of ['a', 'b', 'c'].entries()) locks.push(await lockOn(world, keeper, name, k + 1))
    const states: string[] = []
    for (const lock of locks) lock.onStateChange((state) => states.push(`${lock.name} ${state}`))
    locks[0]!.onExpiring(() => {
      for (const lock of locks.slice(0, 2)) void lock.release()
    })
    await world.clock.pass(9_000)
    assert.deepEqual(states, ['a unsure', 'a released', 'b released', 'c unsure', 'c lost'])
  })

  it('stays held while renewals are acknowledged, each third of the TTL', async () => {
    const world = new World()
    const keeper = await world.connect()
    const lock = await lockOn(world, keeper, 'a', 7)
    for (let i = 0; i < 10; i++) {
      await world.clock.pass(3_000)
      world.link.renewed()
    }
    assert.equal(lock.state, 'held')
    assert.equal(world.link.count('keepAlive'), 10)
    assert.equal(world.links.length, 1)
  })

  it('is held again when a late renewal is acknowledged in time, counted from when it was sent', async () => {
    const world = new World()
    const keeper = await world.connect()
    const lock = await lockOn(world, keeper, 'a', 7)
    await world.clock.pass(8_000)
    assert.equal(lock.state, 'unsure')
    const link = world.links[0]!
    link.renewed(link.requests.find(({ slot }) => slot === 0)) // sent at 3,000
    assert.equal(lock.state, 'held')
    assert.equal(lock.remainingMs, 3_000 + 9_000 - MARGIN_MS - 8_000)
  })

  it('is lost as soon as the state is read after a freeze, though no timer has run', async () => {
    const world = new World()
    const keeper = await world.connect()
    const lock = await lockOn(world, keeper, 'a', 7)
    const { signal } = lock
    world.clock.stall(9_000)
    assert.throws(() => lock.assertHeld(), LockLostError)
    assert.equal(lock.state, 'lost')
    assert.ok(signal.aborted)
    assert.equal(lock.remainingMs, 0)
  })

  it('is not revived by an acknowledgement that waited in the socket during a freeze', async () => {
    const world = new World()
    const keeper = await world.connect()
    const lock = await lockOn(world, keeper, 'a', 7)
    await world.clock.pass(3_100)
    world.clock.stall(6_000)
    world.link.renewed() // sent at 3,000, before the freeze
    assert.equal(lock.state, 'lost')
    await world.clock.pass(1)
    assert.equal(lock.state, 'lost')
  })

  for (const first of ['its timer', 'the cluster'])
    it(`blames a pause, and no old failure, if it learns of the loss from ${first}`, async () => {
      const world = new World()
      const keeper = await world.connect()
      const lock = await lockOn(world, keeper, 'a', 7)
      const attached = world.link
      world.onDial = (link) => link.break(new UnreachableError('ECONNREFUSED'))
      await world.clock.pass(3_700)
      assert.notEqual(world.link, attached)
      attached.renewed()
      world.clock.stall(16_000)
      if (first === 'its timer') await world.clock.pass(1)
      else attached.say({ sessionEnded: { reason: SessionEndReason.EXPIRED } })
      assert.match(lock.signal.reason.message, /this process was paused, .* for at least 13\.7 s/)
      assert.doesNotMatch(lock.signal.reason.message, /ECONNREFUSED/)
    })

  it('ignores a grant that arrives after the deadline', async () => {
    const world = new World()
    const keeper = await world.connect()
    const promise = keeper.lock('a')
    await world.clock.turn()
    world.clock.stall(8_600)
    world.link.grant(world.link.last('acquire'), 7)
    await assert.rejects(promise, SessionLostError)
  })

  it('loses everything when the cluster reports the end of the session', async () => {
    const world = new World()
    const keeper = await world.connect()
    const lock = await lockOn(world, keeper, 'a', 7)
    const waiting = keeper.lock('b')
    const losses: string[] = []
    keeper.onSessionLost((error) => losses.push(error.code))
    await world.clock.turn()
    world.link.say({ sessionEnded: { reason: SessionEndReason.EXPIRED } })
    assert.equal(lock.state, 'lost')
    await assert.rejects(waiting, SessionLostError)
    assert.deepEqual(losses, ['SESSION_LOST'])
    assert.equal(world.clock.timers, 0)
  })

  it('loses everything when a node refuses to resume the session', async () => {
    const world = new World()
    const keeper = await world.connect()
    const lock = await lockOn(world, keeper, 'a', 7)
    world.link.break()
    await world.clock.pass(50)
    assert.equal(world.link.hello.session?.id, SESSION)
    world.link.refuseHello('SESSION_EXPIRED')
    assert.equal(lock.state, 'lost')
  })

  it('opens a new session for the next lock, which holds nothing else (fault 49)', async () => {
    const world = new World()
    const keeper = await world.connect()
    const old = await lockOn(world, keeper, 'a', 7)
    const oldKey = world.link.hello.session?.key
    world.link.say({ sessionEnded: { reason: SessionEndReason.EXPIRED } })
    world.onDial = (link) => link.welcome()
    const promise = keeper.lock('a')
    await world.clock.turn()
    assert.equal(world.link.hello.session?.id, 0)
    assert.equal(world.link.last('acquire').seq, 1)
    world.link.grant(world.link.last('acquire'), 9)
    assert.equal((await promise).state, 'held')
    assert.equal(old.state, 'lost')
    assert.ok(oldKey)
  })

  it('sends no release for a lost lock, and reports it as lost', async () => {
    const world = new World()
    const keeper = await world.connect()
    const lock = await lockOn(world, keeper, 'a', 7)
    world.clock.stall(9_000)
    assert.equal(await lock.release(), 'lost')
    assert.equal(await lock.release(), 'lost')
    await world.clock.turn()
    assert.equal(world.link.count('release'), 0)
  })

  it('reports a release as lost when the cluster no longer knows the token (fault 47)', async () => {
    const world = new World()
    const keeper = await world.connect()
    const lock = await lockOn(world, keeper, 'a', 7)
    const outcome = lock.release()
    assert.equal(lock.release(), outcome)
    await world.clock.turn()
    assert.equal(world.link.count('release'), 1)
    world.link.refuse(world.link.last('release'), 'NOT_HELD')
    assert.equal(await outcome, 'lost')
  })

  it('is released for the program as soon as the release is sent (fault 48)', async () => {
    const world = new World()
    const keeper = await world.connect()
    const lock = await lockOn(world, keeper, 'a', 7)
    const outcome = lock.release()
    assert.equal(lock.state, 'released')
    assert.throws(() => lock.assertHeld(), { name: 'LockLostError', message: /^this program has released/ })
    await world.clock.pass(9_000)
    assert.equal(await outcome, 'lost')
    assert.equal(lock.signal.aborted, false)
  })
})
