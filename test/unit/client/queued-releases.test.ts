import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type LockOptions, runLocked } from '../../../src/client/index.js'
import { TTL_MS, World } from './peer.js'

const QUEUED = { waitForRelease: false }
const RELEASED = { $case: 'release', value: {} } as const

async function holding(options: LockOptions = {}, tokens = [1]) {
  const world = new World()
  const keeper = await world.connect()
  const locking = tokens.map(() => keeper.lock('a', { ...options, ...QUEUED, ifAvailable: false }))
  await world.clock.turn()
  for (const [k, request] of world.link.requests.entries()) world.link.grant(request, tokens[k]!)
  const locks = await Promise.all(locking)
  const sent = async () => {
    await world.clock.turn()
    return world.link.frames.at(-1)!.requests.map(({ operation }) => operation?.$case)
  }
  return { world, keeper, locks, lock: locks[0]!, sent }
}

describe('with waitForRelease: false', () => {
  it('the release and the next acquire share a frame', async () => {
    const { world, keeper, sent } = await holding({}, [])
    const working = keeper.withLock('a', QUEUED, () => 'result')
    await world.clock.turn()
    world.link.grant(world.link.last('acquire'), 1)
    assert.equal(await working, 'result')
    void keeper.lock('a', { waitMs: 5_000 })
    assert.deepEqual(await sent(), ['release', 'acquire'])
  })

  for (const [name, options] of [
    ['a', { ifAvailable: true }],
    ['a', { steal: true }],
    ['a', { owner: 'task', reentrant: true }],
    ['a', { owner: 'other' }],
    ['b', { owner: 'task' }],
  ] as const)
    it(`a lock on ${name} with ${JSON.stringify(options)} follows the reply, also at the next node`, async () => {
      const { world, keeper, lock, sent } = await holding({ owner: 'task' })
      await lock[Symbol.asyncDispose]()
      void keeper.lock(name, options)
      assert.deepEqual(await sent(), ['release'])
      world.link.break()
      await world.clock.pass(50)
      world.link.welcome()
      assert.deepEqual(await sent(), ['release'])
      world.link.answer(world.link.last('release'), RELEASED)
      await world.clock.turn()
      assert.deepEqual(await sent(), ['acquire'])
    })

  for (const [title, options, tokens, queued] of [
    [
      'at most 1,024 releases are queued',
      { mode: 'shared' },
      Array.from({ length: 1_030 }, (_, k) => k + 1),
      1_024,
    ],
    ['only the last hold of a reentrant lock skips the wait', { owner: 'task', reentrant: true }, [1, 1], 1],
  ] as const)
    it(title, async () => {
      const { world, locks } = await holding(options, [...tokens])
      let ended = 0
      for (const lock of locks) void lock[Symbol.asyncDispose]().then(() => ended++)
      await world.clock.turn()
      assert.equal(ended, queued)
    })

  it('a later acquire does not pass one that is held back', async () => {
    const { world, keeper, lock, sent } = await holding({ mode: 'shared' })
    await lock[Symbol.asyncDispose]()
    void keeper.lock('a', { label: 'writer' })
    void keeper.lock('a', { label: 'reader', mode: 'shared' })
    assert.deepEqual(await sent(), ['release'])
    world.link.answer(world.link.last('release'), RELEASED)
    await world.clock.turn()
    assert.deepEqual(await sent(), ['acquire', 'acquire'])
    assert.match(JSON.stringify(world.link.frames.at(-1)), /writer.*reader/)
  })

  it('runLocked() is refused, because it closes its keeper', async () => {
    await assert.rejects(
      runLocked('127.0.0.1:1', 'a', QUEUED as never, () => 1),
      { code: 'INVALID' },
    )
  })

  it('a loss that only the reply reveals is an event', async () => {
    const { world, keeper, lock } = await holding()
    const event = new Promise((resolve) => keeper.onEvent(({ kind }) => resolve(kind)))
    await lock[Symbol.asyncDispose]()
    await world.clock.turn()
    world.link.refuse(world.link.last('release'), 'NOT_HELD')
    assert.equal(await event, 'forced')
  })

  it('a refused release rejects only for a caller that asks', async () => {
    const { world, lock } = await holding()
    await lock[Symbol.asyncDispose]()
    await world.clock.turn()
    world.link.refuse(world.link.last('release'), 'INTERNAL')
    await world.clock.turn()
    await assert.rejects(lock.release(), { code: 'INTERNAL' })
  })

  it('an acquire that is held back ends with the session', async () => {
    const { world, keeper, lock } = await holding()
    await lock[Symbol.asyncDispose]()
    const failing = assert.rejects(keeper.lock('a', { owner: 'task' }), { code: 'SESSION_LOST' })
    await world.clock.pass(TTL_MS)
    await failing
  })

  it('once() is refused, as is a value that is not a boolean', async () => {
    const { keeper } = await holding()
    await assert.rejects(
      keeper.once('k', () => 1, { ttl: '1h', ...QUEUED }),
      { code: 'INVALID' },
    )
    await assert.rejects(keeper.lock('k', { waitForRelease: 'false' as never }), { code: 'INVALID' })
  })
})
