import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { connect, connectWith } from '../../../src/client/connect.js'
import type { Keeper } from '../../../src/client/keeper.js'
import { type NodeLink, TTL_MS, World } from './peer.js'
import { tcpProxy } from './proxies.js'
import { Served, until } from './served.js'

const RENEWAL_MS = TTL_MS / 3
const MARGIN_MS = TTL_MS / 20
const TIMEOUT_MS = 500

/** Keepers on one connection to n1. Only the test answers their batches. */
class Shared extends World {
  readonly batches: { size: number; isCancelled: boolean; answer(ttlsMs: number[]): void }[] = []

  async open(credential = '', ttlMs = TTL_MS): Promise<{ keeper: Keeper; link: NodeLink }> {
    const renew = ({ length: size }, answer) => {
      const batch = { size, isCancelled: false, answer }
      this.batches.push(batch)
      return () => {
        batch.isCancelled = true
      }
    }
    this.onDial = (link) =>
      Object.assign(link, { renewalChannel: () => ({ connection: this, credential, renew }) }).welcome(
        undefined,
        ttlMs,
      )
    const opening = connectWith(this.ports, 'n1:1,n2:1', { ttlMs })
    await this.clock.turn()
    this.onDial = () => undefined
    return { keeper: await opening, link: this.link }
  }

  /** Two sessions, of which the second is a second younger, when their first batch has just been sent. */
  static async withBatch() {
    const world = new Shared()
    const first = await world.open()
    await world.clock.pass(1_000)
    const second = await world.open()
    await world.clock.pass(RENEWAL_MS - 1_000)
    return { world, first, second, batch: world.batches[0]! }
  }
}

describe('sessions that share a connection', () => {
  it('are renewed in one call, and count their deadlines from when that was sent (P6)', async () => {
    const { world, first, second, batch } = await Shared.withBatch()
    await world.clock.pass(300)
    batch.answer([TTL_MS, TTL_MS])
    for (const { keeper } of [first, second])
      assert.equal(keeper.session.remainingMs, TTL_MS - MARGIN_MS - 300)
    await world.clock.pass(RENEWAL_MS - 300)
    assert.deepEqual(
      world.batches.map(({ size }) => size),
      [2, 2],
    )
    assert.deepEqual([first.link.count('keepAlive'), second.link.count('keepAlive')], [0, 0])
  })

  it('renew on their own streams if they are alone with their credential', async () => {
    const world = new Shared()
    const links = [(await world.open('ann')).link, (await world.open('bob')).link]
    await world.clock.pass(RENEWAL_MS)
    assert.deepEqual([world.batches.length, ...links.map((link) => link.count('keepAlive'))], [0, 1, 1])
  })

  it('come to be renewed together, whenever they were opened', async () => {
    const world = new Shared()
    const { link } = await world.open()
    await world.clock.pass(RENEWAL_MS - 100)
    await world.open()
    await world.clock.pass(100)
    link.renewed()
    await world.clock.pass(RENEWAL_MS - 100)
    assert.deepEqual([link.count('keepAlive'), world.batches[0]?.size], [1, 2])
  })

  it('find out on their own streams why a batch has not renewed them', async () => {
    const { world, first, second, batch } = await Shared.withBatch()
    batch.answer([TTL_MS, 0])
    await world.clock.turn()
    assert.equal(second.keeper.session.remainingMs, TTL_MS - MARGIN_MS - (RENEWAL_MS - 1_000))
    second.link.refuse(second.link.last('keepAlive'), 'SESSION_EXPIRED')
    assert.deepEqual([first.keeper.session.state, second.keeper.session.state], ['held', 'lost'])
    assert.equal(first.link.count('keepAlive'), 0)
  })

  it('renew on their own streams if the call fails', async () => {
    const { world, first, second, batch } = await Shared.withBatch()
    await world.clock.pass(100)
    batch.answer([])
    await world.clock.pass(100)
    for (const { keeper, link } of [first, second]) {
      link.renewed()
      assert.equal(keeper.session.remainingMs, TTL_MS - MARGIN_MS - 100)
    }
  })

  it('look for another node if a batch gets no reply for a sixth of the TTL, and stay if it does after all', async () => {
    const { world, batch } = await Shared.withBatch()
    await world.clock.pass(TTL_MS / 6 - 1)
    assert.equal(world.links.length, 2)
    await world.clock.pass(1)
    batch.answer([TTL_MS, TTL_MS])
    assert.deepEqual(
      world.links.map(({ closed }) => closed),
      [false, false, true, true],
    )
  })

  it('look sooner if they have made a request', async () => {
    const { world, first, second } = await Shared.withBatch()
    world.onDial = (link) => link.welcome()
    void second.keeper.lock('a')
    await world.clock.pass(TIMEOUT_MS + 1)
    assert.deepEqual([first.keeper.session.nodeId, second.keeper.session.nodeId], [1, 2])
  })

  it('stay together if a batch is answered after the next one was due', async () => {
    const { world, first, second, batch } = await Shared.withBatch()
    await world.clock.pass(RENEWAL_MS * 1.5)
    batch.answer([TTL_MS, TTL_MS])
    await world.clock.pass(0)
    assert.deepEqual(
      [world.batches[1]?.size, first.link.count('keepAlive'), second.link.count('keepAlive')],
      [2, 0, 0],
    )
  })

  it('do not take the reply to an old batch for that to a newer renewal (P6)', async () => {
    const { world, first, batch } = await Shared.withBatch()
    world.onDial = (link) => link.address === 'n2:1' && link.welcome()
    first.link.break()
    await world.clock.pass(RENEWAL_MS + 100)
    assert.equal(world.links[2]!.count('keepAlive'), 1)
    const { remainingMs } = first.keeper.session
    batch.answer([TTL_MS, TTL_MS])
    assert.equal(first.keeper.session.remainingMs, remainingMs)
  })

  it('do not renew one whose deadline has passed during a stall', async () => {
    const world = new Shared()
    const long = await world.open()
    await world.clock.pass(RENEWAL_MS - 100)
    const short = await world.open('', 600)
    world.clock.stall(1_000)
    await world.clock.pass(0)
    assert.deepEqual([world.batches.length, long.link.count('keepAlive')], [0, 1])
    assert.equal(short.keeper.session.state, 'lost')
  })

  it('cancel the call when the last of them is closed', async () => {
    const { first, second, batch } = await Shared.withBatch()
    void first.keeper.close()
    assert.equal(batch.isCancelled, false)
    void second.keeper.close()
    assert.equal(batch.isCancelled, true)
  })
})

describe('the sessions of a process at a real node', () => {
  const served = new Served()

  for (const [protocol, isBatched] of [
    ['auto', true],
    ['grpc', false],
  ] as const)
    it(`are renewed ${isBatched ? 'in batches over the native protocol' : 'on their streams over gRPC'}`, async (t) => {
      const proxy = await tcpProxy(t, served.address)
      const keepers = await Promise.all(
        [1, 2, 3].map(() => connect(proxy.address, { ttlMs: 4_500, protocol })),
      )
      t.after(() => Promise.all(keepers.map((keeper) => keeper.close())))
      let sent = ''
      proxy.sockets[0]!.on('data', (piece: Buffer) => {
        sent += piece.toString('latin1')
      })
      const deadlines = () => keepers.map(({ session }) => performance.now() + session.remainingMs)
      const first = deadlines()
      await until(() => deadlines().every((atMs, k) => atMs > first[k]! + 500))
      assert.equal(sent.includes('KeepAliveSessions'), isBatched)
    })
})
