import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { connectWith } from '../../../src/client/connect.js'
import { UnreachableError } from '../../../src/client/errors.js'
import { reportProgress } from '../../../src/client/index.js'
import { BackgroundRenewer } from '../../../src/client/renewal/background-renewer.js'
import { Lease } from '../../../src/client/renewal/lease.js'
import { SharedLosses } from '../../../src/client/renewal/shared-losses.js'
import { NoticeKind } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { led, TTL_MS, World } from './peer.js'

const MAX_STALL_MS = 30_000
const KEY = { id: 77, key: 5 }

/** A background renewer, the lease as the owner sees it, and its calls. The owner is this test, and is blocked unless it calls `run`. */
function renewer(world: World, answer: (address: string) => Promise<unknown>) {
  const { clock } = world
  const sentMs = clock.nowMs()
  const lease = new Lease(sentMs, TTL_MS, undefined)
  const asked: string[] = []
  world.onCall = (address, method, request) => {
    assert.equal(method, 'keepAlive')
    assert.deepEqual(request, { session: KEY })
    asked.push(`${address} at ${clock.nowMs() - sentMs}`)
    return answer(address)
  }
  const config = {
    session: KEY,
    addresses: ['n1:1', 'n2:1', 'n3:1'],
    topology: led(0),
    ttlMs: TTL_MS,
    lostMarginMs: undefined,
    memory: lease.memory,
    maxStallMs: MAX_STALL_MS,
  }
  const it = new BackgroundRenewer(world, config, () => asked.push('over'))
  const run = (): void => {
    lease.ownerDueMs = clock.nowMs()
  }
  return { clock, lease, asked, run, it }
}

const renewed = () => Promise.resolve({ ttlMs: TTL_MS, notices: [] })
const lossesOf = (...tokens: number[]) => tokens.map((token) => ({ kind: NoticeKind.LOST, token, note: '' }))

describe('a background renewer', () => {
  it('sends nothing for an owner whose event loop runs, even if its renewals fail', async () => {
    const { clock, asked, run } = renewer(new World(), renewed)
    for (let ms = 0; ms <= TTL_MS; ms += 100) {
      run()
      await clock.pass(100)
    }
    assert.deepEqual([asked, clock.timers], [['over'], 0])
  })

  it('renews when the owner is late, and the owner’s lease stays held while its event loop is blocked', async () => {
    const { clock, lease, asked } = renewer(new World(), renewed)
    for (let ms = 0; ms < MAX_STALL_MS; ms += 100) {
      await clock.pass(100)
      assert.equal(lease.state(clock.nowMs()), 'held')
    }
    assert.deepEqual(asked.slice(0, 2), ['n1:1 at 3500', 'n2:1 at 7000'])
  })

  it('lets the session of an owner that hangs expire', async () => {
    const { clock, lease, asked } = renewer(new World(), renewed)
    await clock.pass(MAX_STALL_MS)
    const count = asked.length
    assert.equal(lease.state(clock.nowMs()), 'held')
    await clock.pass(TTL_MS)
    assert.equal(lease.state(clock.nowMs()), 'lost')
    assert.deepEqual(asked.slice(count), ['over'])
  })

  it('continues for an owner that wakes before the lease has ended', async () => {
    const { clock, lease, run } = renewer(new World(), renewed)
    await clock.pass(MAX_STALL_MS + TTL_MS / 2)
    run()
    await clock.pass(MAX_STALL_MS)
    assert.equal(lease.state(clock.nowMs()), 'held')
  })

  it('tries one node after the other, and accepts the first renewal, even a late one', async () => {
    const world = new World()
    let sayYes = (_: unknown): void => undefined
    const { clock, lease, asked } = renewer(world, (address) => {
      if (address === 'n2:1') return Promise.reject(new UnreachableError('connection refused'))
      return new Promise((resolve) => {
        if (address === 'n1:1') sayYes = resolve
      })
    })
    const sentMs = clock.nowMs()
    await clock.pass(4_700)
    assert.deepEqual(asked, ['n1:1 at 3500', 'n2:1 at 4000', 'n3:1 at 4500'])
    sayYes({ ttlMs: TTL_MS, notices: [] })
    await clock.pass(0)
    assert.equal(lease.deadlineMs, new Lease(sentMs + 3_500, TTL_MS, undefined).deadlineMs)
  })

  it('tries the leader first, at the address that its owner has learned', async () => {
    const { clock, asked, it } = renewer(new World(), renewed)
    const members = [{ id: 4, clientAddress: 'n4:1', peerAddress: '', connected: true }]
    it.learn({ topology: { leaderId: 4, members } })
    await clock.pass(4_000)
    assert.equal(asked.at(-1), 'n4:1 at 3500')
  })

  for (const [knownToken, state] of [
    [2, 'held'],
    [1, 'lost'],
  ] as const)
    it(`leaves the lease ${state} if ${state === 'held' ? 'no' : 'a'} loss may be missing from a full response`, async () => {
      const notices = lossesOf(...Array.from({ length: 64 }, (_, k) => k + 2))
      const { clock, lease } = renewer(new World(), async () => ({ ttlMs: TTL_MS, notices }))
      new SharedLosses(lease.memory).onKnown(lossesOf(knownToken))
      await clock.pass(TTL_MS)
      assert.equal(lease.state(clock.nowMs()), state)
    })

  it('renews nothing after the earliest maximum hold', async () => {
    const { clock, lease, asked } = renewer(new World(), renewed)
    lease.limitMs = clock.nowMs() + 8_000
    await clock.pass(MAX_STALL_MS)
    assert.deepEqual(asked, ['n1:1 at 3500', 'n2:1 at 7000', 'over'])
  })
})

describe('a session', () => {
  /** Records what the session hands to the thread. */
  async function connected(options = {}, fail = undefined) {
    const world = new World()
    const handed = []
    const renewInBackground = (config, onFailure) => {
      if (fail !== undefined) return void onFailure(fail)
      const lease = new Lease(0, config.ttlMs, undefined, config.memory)
      handed.push(Object.assign(config, { lease }))
      return { learn() {}, stop: () => Object.assign(config, { isStopped: true }) }
    }
    world.onDial = (link) => link.welcome()
    const connecting = connectWith({ ...world.ports, renewInBackground }, 'n1:1', {
      ttlMs: TTL_MS,
      ...options,
    })
    await world.clock.turn()
    const keeper = await connecting
    let token = 0
    const granted = async (promise) => {
      await world.clock.turn()
      world.link.grant(world.link.last('acquire'), ++token)
      await world.clock.turn()
      return await promise
    }
    return { world, keeper, handed, granted }
  }

  it('is handed to the thread for five minutes at its first grant, until it is closed', async () => {
    const { keeper, handed, granted } = await connected()
    assert.equal(handed.length, 0)
    await granted(keeper.lock('a'))
    await granted(keeper.lock('b'))
    void keeper.close({ waitFor: 'work' })
    assert.deepEqual(
      handed.map(({ maxStallMs, isStopped }) => [maxStallMs, isStopped]),
      [[300_000, true]],
    )
  })

  it('is handed over at once with a maxStallMs, and never with that of the TTL', async () => {
    assert.equal((await connected({ maxStallMs: MAX_STALL_MS })).handed.length, 1)
    const { keeper, handed, granted } = await connected({ maxStallMs: TTL_MS })
    await granted(keeper.lock('a'))
    assert.equal(handed.length, 0)
  })

  it('shows the thread its earliest maxHoldMs or atMost', async () => {
    const { world, keeper, handed, granted } = await connected()
    const beganMs = world.clock.nowMs()
    const limit = () => handed[0].lease.limitMs - beganMs
    const [first, second] = [
      await granted(keeper.lock('a', { maxHoldMs: 2_000 })),
      await granted(keeper.lock('b', { maxHoldMs: 2_500 })),
    ]
    assert.equal(limit(), 2_000)
    await world.clock.pass(1_000)
    reportProgress(first)
    assert.equal(limit(), 2_500)
    void second.release()
    assert.equal(limit(), 3_000)
    let duringRun = 0
    const run = () => {
      duringRun = limit()
    }
    await granted(keeper.schedule('c', { every: '1h', atMost: '100ms', onError() {} }, run) && undefined)
    assert.deepEqual([duringRun, limit()], [1_100, 3_000])
  })

  it('shows the thread the earliest of many different limits, in whatever order they end', async () => {
    const { world, keeper, handed, granted } = await connected()
    const beganMs = world.clock.nowMs()
    const locks = new Map()
    for (let k = 0; k < 41; k++) {
      const maxHoldMs = 1_000 + ((k * 17) % 41)
      locks.set(maxHoldMs, await granted(keeper.lock(`${k}`, { maxHoldMs })))
    }
    for (let k = 0; k < 41; k++) {
      assert.equal(handed[0].lease.limitMs - beganMs, Math.min(...locks.keys()))
      const maxHoldMs = 1_000 + ((k * 7) % 41)
      void locks.get(maxHoldMs).release()
      locks.delete(maxHoldMs)
    }
  })

  it('learns from the thread which lock was taken, without a turn of its event loop', async () => {
    const { keeper, handed, granted } = await connected()
    const [taken, other] = [await granted(keeper.lock('a')), await granted(keeper.lock('b'))]
    new SharedLosses(handed[0].memory).publish(lossesOf(99, taken.token))
    assert.throws(() => taken.assertHeld(), { name: 'LockLostError', message: /taken by force/ })
    assert.equal(other.state, 'held')
  })

  it('works without the thread, and reports that', async () => {
    const logged = []
    const logger = { info() {}, warn: (line) => logged.push(line) }
    const { keeper, granted } = await connected({ logger }, 'it is forbidden')
    assert.equal((await granted(keeper.lock('a'))).state, 'held')
    assert.match(logged.join(), /^lockkeeper: there is no thread for renewals \(it is forbidden\)/)
  })

  it('is refused with a maxStallMs below its TTL', async () => {
    const world = new World()
    const connecting = connectWith(world.ports, 'n1:1', { ttlMs: TTL_MS, maxStallMs: TTL_MS - 1 })
    await assert.rejects(connecting, { code: 'INVALID' })
  })
})
