import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { connectWith } from '../../../src/client/connect.js'
import { RefusedError, UnreachableError } from '../../../src/client/errors.js'
import { BackgroundRenewer } from '../../../src/client/renewal/background-renewer.js'
import { Lease } from '../../../src/client/renewal/lease.js'
import { led, TTL_MS, World } from './peer.js'

const MAX_STALL_MS = 30_000
const KEY = { id: 77, key: 5 }

/** A background renewer, the lease as the owner sees it, and its calls. The owner is this test, and renews nothing. */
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
  const addresses = ['n1:1', 'n2:1', 'n3:1']
  const { memory } = lease
  const config = {
    session: KEY,
    addresses,
    sentMs,
    ttlMs: TTL_MS,
    lostMarginMs: undefined,
    memory,
    maxStallMs: MAX_STALL_MS,
  }
  const it = new BackgroundRenewer(world, config, () => asked.push('ready'))
  const heartbeat = (topology = led(0)): void => it.heartbeat({ sentMs: clock.nowMs(), topology })
  return { clock, lease, asked, heartbeat }
}

const renewed = () => Promise.resolve({ ttlMs: TTL_MS })

describe('a background renewer', () => {
  it('renews once at first, and then does nothing for an owner that renews in time', async () => {
    const { clock, lease, asked, heartbeat } = renewer(new World(), renewed)
    for (let third = 0; third < 30; third++) {
      await clock.pass(TTL_MS / 3)
      heartbeat()
      lease.onRenewed(clock.nowMs(), clock.nowMs())
    }
    assert.deepEqual(asked, ['n1:1 at 0', 'ready'])
  })

  it('renews when the owner is late, and the owner’s lease stays held while its event loop is blocked', async () => {
    const { clock, lease, asked } = renewer(new World(), renewed)
    for (let ms = 0; ms < MAX_STALL_MS; ms += 100) {
      await clock.pass(100)
      assert.equal(lease.state(clock.nowMs()), 'held')
    }
    assert.deepEqual(asked.slice(0, 4), ['n1:1 at 0', 'ready', 'n2:1 at 3500', 'n3:1 at 7000'])
  })

  it('lets the session of an owner that hangs expire', async () => {
    const { clock, lease, asked } = renewer(new World(), renewed)
    await clock.pass(MAX_STALL_MS)
    const count = asked.length
    assert.equal(lease.state(clock.nowMs()), 'held')
    await clock.pass(TTL_MS)
    assert.equal(lease.state(clock.nowMs()), 'lost')
    assert.equal(asked.length, count)
  })

  it('continues for an owner that wakes before the lease has ended', async () => {
    const { clock, lease, heartbeat } = renewer(new World(), renewed)
    await clock.pass(MAX_STALL_MS + TTL_MS / 2)
    heartbeat()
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
    await clock.pass(1_200)
    assert.deepEqual(asked, ['n1:1 at 0', 'n2:1 at 500', 'n3:1 at 1000'])
    sayYes({ ttlMs: TTL_MS })
    await clock.pass(0)
    assert.equal(asked.at(-1), 'ready')

    await clock.pass(4_700 - 1_200)
    assert.deepEqual(asked.slice(4), ['n1:1 at 3500', 'n2:1 at 4000', 'n3:1 at 4500'])
    sayYes({ ttlMs: TTL_MS })
    await clock.pass(0)
    assert.equal(lease.deadlineMs, new Lease(sentMs + 3_500, TTL_MS, undefined).deadlineMs)
  })

  it('tries the leader first, at the address from the newest heartbeat', async () => {
    const { clock, asked, heartbeat } = renewer(new World(), renewed)
    const members = [{ id: 4, clientAddress: 'n4:1', peerAddress: '', connected: true }]
    heartbeat({ leaderId: 4, members })
    await clock.pass(4_000)
    assert.equal(asked.at(-1), 'n4:1 at 3500')
  })

  it('stops when the cluster says that the session is over', async () => {
    const over = () => Promise.reject(new RefusedError('SESSION_EXPIRED', ''))
    const { clock, asked } = renewer(new World(), over)
    await clock.pass(TTL_MS)
    assert.equal(asked.length, 1)
    assert.equal(clock.timers, 0)
  })
})

describe('a session with a background renewer', () => {
  it('is held beyond its TTL while the background renewer renews it, until it is closed', async () => {
    const world = new World()
    let renewals = 0
    world.onCall = () => {
      renewals++
      return renewed()
    }
    const keeper = await world.connect({ maxStallMs: MAX_STALL_MS })
    await world.clock.pass(TTL_MS * 2)
    assert.equal(keeper.session.state, 'held')
    assert.ok(renewals > 0)
    const closing = keeper.close()
    renewals = 0
    await world.clock.pass(TTL_MS)
    await closing
    assert.equal(renewals, 0)
    assert.equal(world.clock.timers, 0)
  })

  it('is not connected before its background renewer has renewed it, and fails if that takes too long', async () => {
    const world = new World()
    world.onCall = () => new Promise(() => undefined)
    world.onDial = (link) => link.welcome()
    const options = { ttlMs: TTL_MS, maxStallMs: MAX_STALL_MS, connectTimeoutMs: 2_000 }
    const connecting = connectWith(world.ports, 'n1:1', options)
    const outcome = assert.rejects(connecting, { code: 'NOT_CONNECTED', message: /background renewer/ })
    await world.clock.pass(1_999)
    assert.equal(world.link.count('closeSession'), 0)
    await world.clock.pass(1)
    assert.equal(world.link.count('closeSession'), 1)
    world.link.answer(world.link.last('closeSession'), { $case: 'closeSession', value: {} })
    await outcome
  })

  it('is refused with a maxStallMs below its TTL', async () => {
    const world = new World()
    const connecting = connectWith(world.ports, 'n1:1', { ttlMs: TTL_MS, maxStallMs: TTL_MS - 1 })
    await assert.rejects(connecting, { code: 'INVALID' })
  })
})
