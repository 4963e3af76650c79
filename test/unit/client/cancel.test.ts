import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { LockTimeoutError } from '../../../src/client/errors.js'
import type { NodeLink } from './peer.js'
import { World } from './peer.js'

function cancelled(link: NodeLink): void {
  link.answer(link.last('cancel'), { $case: 'cancel', value: {} })
}

/** The slot and seq that the next acquire gets. */
async function nextNumbers(world: World, keeper: Awaited<ReturnType<World['connect']>>): Promise<number[]> {
  void keeper.lock('next')
  await world.clock.turn()
  const { slot, seq } = world.link.last('acquire')
  return [slot, seq]
}

describe('cancelling an acquire (faults 45 to 48)', () => {
  it('rejects at once with the reason, and cancels under the same numbers', async () => {
    const world = new World()
    const keeper = await world.connect()
    const aborter = new AbortController()
    const promise = keeper.lock('a', { signal: aborter.signal })
    await world.clock.turn()
    aborter.abort(new Error('changed my mind'))
    await assert.rejects(promise, /changed my mind/)
    await world.clock.turn()
    const { slot, seq } = world.link.last('acquire')
    assert.deepEqual([world.link.last('cancel').slot, world.link.last('cancel').seq], [slot, seq])
  })

  it('keeps the slot until both have a reply', async () => {
    const world = new World()
    const keeper = await world.connect()
    const aborter = new AbortController()
    const promise = keeper.lock('a', { signal: aborter.signal })
    await world.clock.turn()
    const asked = world.link.last('acquire')
    aborter.abort()
    await assert.rejects(promise)
    await world.clock.turn()
    world.link.refuse(asked, 'CANCELLED')
    assert.deepEqual(await nextNumbers(world, keeper), [2, 1])
    cancelled(world.link)
    assert.deepEqual(await nextNumbers(world, keeper), [1, 2])
  })

  it('ignores a grant that was sent before the cancel arrived, and lets the cancel release it', async () => {
    const world = new World()
    const keeper = await world.connect()
    const aborter = new AbortController()
    const promise = keeper.lock('a', { signal: aborter.signal })
    await world.clock.turn()
    aborter.abort()
    world.link.grant(world.link.last('acquire'), 5)
    world.link.grant(world.link.last('acquire'), 5) // and its copy
    await assert.rejects(promise)
    assert.deepEqual(await nextNumbers(world, keeper), [2, 1])
    cancelled(world.link)
    assert.deepEqual(await nextNumbers(world, keeper), [1, 2])
  })

  it('repeats both the acquire and the cancel if the stream broke before the replies', async () => {
    const world = new World()
    const keeper = await world.connect()
    const aborter = new AbortController()
    const promise = keeper.lock('a', { signal: aborter.signal })
    await world.clock.turn()
    aborter.abort()
    await assert.rejects(promise)
    world.link.break()
    await world.clock.pass(50)
    world.link.welcome()
    await world.clock.turn()
    assert.deepEqual(
      world.link.requests.map(({ slot, seq, operation }) => [slot, seq, operation?.$case]),
      [
        [1, 1, 'acquire'],
        [1, 1, 'cancel'],
      ],
    )
  })

  it('sends nothing for an acquire that was never sent', async () => {
    const world = new World()
    const keeper = await world.connect()
    world.link.break()
    const aborter = new AbortController()
    const promise = keeper.lock('a', { signal: aborter.signal })
    aborter.abort()
    await assert.rejects(promise)
    await world.clock.pass(50)
    world.link.welcome()
    await world.clock.turn()
    assert.deepEqual(world.link.requests, [])
  })

  it('happens by the client’s own clock if the cluster does not report the timeout', async () => {
    const world = new World()
    const keeper = await world.connect()
    const { link } = world
    const promise = keeper.lock('a', { waitMs: 100 })
    const longer = keeper.lock('b', { waitMs: 1_000 })
    await world.clock.turn()
    await Promise.all([assert.rejects(promise, LockTimeoutError), world.clock.pass(700)])
    assert.equal(link.count('cancel'), 1)
    await Promise.all([assert.rejects(longer, { code: 'NO_LEADER' }), world.clock.pass(1_000)])
    assert.equal(link.count('cancel'), 2)
  })

  it('reports the refusal if the cluster could not accept the request temporarily', async () => {
    const world = new World()
    const keeper = await world.connect({ connectTimeoutMs: 2_000 })
    const { link } = world
    const outcomes = [
      keeper.lock('a', { waitMs: 1_000 }),
      keeper.lock('b', { waitMs: 0 }),
      keeper.lock('c', { ifAvailable: true }),
    ].map((promise) =>
      assert.rejects(promise, {
        name: 'RefusedError',
        code: 'BUSY',
        message: /^no node took the request for "[abc]" within (1500|2000) ms: BUSY\. See/,
      }),
    )
    for (let refused = 0, passedMs = 0; passedMs < 2_100; passedMs += 50) {
      await world.clock.pass(50)
      const { requests } = link
      for (; refused < requests.length; refused++)
        if (requests[refused]!.operation?.$case === 'acquire') link.refuse(requests[refused]!, 'BUSY')
    }
    await Promise.all(outcomes)
  })

  it('reports NO_LEADER, not a timeout, if no node replied to an acquire that was not to wait', async () => {
    const world = new World()
    const keeper = await world.connect({ connectTimeoutMs: 2_000 })
    const outcomes = [keeper.lock('b', { waitMs: 0 }), keeper.lock('c', { ifAvailable: true })].map(
      (promise) =>
        assert.rejects(promise, { code: 'NO_LEADER', message: /within 2000 ms: no node has replied/ }),
    )
    await world.clock.pass(2_100)
    await Promise.all(outcomes)
  })

  it('turns TIMEOUT into null for ifAvailable, and into an error otherwise', async () => {
    const world = new World()
    const keeper = await world.connect()
    const maybe = keeper.lock('a', { ifAvailable: true })
    const waiting = keeper.lock('b', { waitMs: 10 })
    await world.clock.turn()
    assert.deepEqual(
      world.link.requests.map(({ operation }) => operation?.$case === 'acquire' && operation.value.waitMs),
      [0, 10],
    )
    for (const request of world.link.requests) world.link.refuse(request, 'TIMEOUT')
    assert.equal(await maybe, null)
    await assert.rejects(waiting, LockTimeoutError)
  })
})
