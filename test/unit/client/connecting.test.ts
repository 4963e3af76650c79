import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { connectWith } from '../../../src/client/connect.js'
import { ConnectError, RefusedError, UnreachableError } from '../../../src/client/errors.js'
import { led, World } from './peer.js'

const refuse = () => new UnreachableError('connection refused')

describe('connecting', () => {
  it('ends with an error that says what was tried, after a bounded number of attempts (fault 52)', async () => {
    const world = new World()
    world.onDial = (link) => link.break(refuse())
    const connecting = connectWith(world.ports, 'n1:1, n2:1', { connectTimeoutMs: 5_000 })
    const ended = assert.rejects(connecting, (error: unknown) => {
      assert.ok(error instanceof ConnectError)
      assert.deepEqual(
        error.tried.map(({ address, problem }) => [address, problem]),
        [
          ['n1:1', 'connection refused'],
          ['n2:1', 'connection refused'],
        ],
      )
      assert.match(error.message, /within 5000 ms; tried: n1:1 \(\d times: connection refused\), n2:1 /)
      return true
    })
    await world.clock.pass(5_000)
    await ended
    assert.ok(world.links.length > 4 && world.links.length < 20, `${world.links.length} attempts`)
    assert.equal(world.clock.timers, 0)
    assert.ok(world.connectorClosed)
  })

  for (const address of ['nonsense', 'http://n1:1/locks', 'n1:1, n2', '']) {
    it(`refuses ${JSON.stringify(address)} before any node is tried`, async () => {
      const world = new World()
      await assert.rejects(connectWith(world.ports, address, {}), { name: 'RefusedError', code: 'INVALID' })
      assert.deepEqual(world.dialled, [])
    })
  }

  it('tries the next node if one accepts the stream and stays silent', async () => {
    const world = new World()
    const connecting = connectWith(world.ports, 'n1:1,n2:1', { ttlMs: 9_000 })
    await world.clock.pass(2_100)
    assert.deepEqual(world.dialled, ['n1:1', 'n2:1'])
    world.link.welcome(led(2))
    assert.equal((await connecting).session.state, 'held')
    assert.ok(world.links[0]?.closed)
  })

  it('accepts the late welcome of the first node if all nodes are slow', async () => {
    const world = new World()
    world.onDial = (link) => world.clock.after(3_500, () => link.welcome(led(link.nodeId), 10_000))
    const connecting = connectWith(world.ports, 'n1:1,n2:1', {})
    await world.clock.pass(3_600)
    assert.equal((await connecting).session.state, 'held')
    assert.deepEqual([world.links[0]?.closed, world.links[1]?.closed], [false, true])
  })

  it('accepts the late welcome of a resumed session while no node is attached, and counts its lease from that hello', async () => {
    const world = new World()
    const keeper = await world.connect()
    world.onDial = (link) => world.clock.after(3_000, () => link.welcome(led(link.nodeId)))
    world.link.break()
    await world.clock.pass(3_100)
    assert.deepEqual([world.links[1]?.closed, world.links[2]?.closed], [false, true])
    assert.equal(keeper.session.address, world.links[1]?.address)
    assert.ok(keeper.session.remainingMs < 6_000)
  })

  it('gives each node more time after every node took too long, so that it is served in the end', async () => {
    const world = new World()
    // Each hello waits behind those of other clients.
    world.onDial = (link) => world.clock.after(4_500, () => link.welcome(led(link.nodeId), 30_000))
    const connecting = connectWith(world.ports, 'n1:1,n2:1', { ttlMs: 30_000, connectTimeoutMs: 30_000 })
    await world.clock.pass(9_500)
    assert.deepEqual(world.dialled.slice(0, 3), ['n1:1', 'n2:1', 'n1:1'])
    assert.equal((await connecting).session.state, 'held')
  })

  it('repeats the hello with the same key, and counts the TTL from the first (P6)', async () => {
    const world = new World()
    const connecting = connectWith(world.ports, 'n1:1,n2:1', { ttlMs: 9_000 })
    await world.clock.pass(1_800)
    world.links[0]?.break()
    await world.clock.pass(200)
    assert.deepEqual(world.link.hello.session, world.links[0]?.hello.session)
    assert.equal(world.link.hello.session?.id, 0)
    world.link.welcome(led(2))
    assert.equal((await connecting).session.remainingMs, 9_000 - 450 - 2_000)
  })

  it('takes a new key when the session of the old one may expire soon', async () => {
    const world = new World()
    const connecting = connectWith(world.ports, 'n1:1,n2:1', { ttlMs: 1_000 })
    await world.clock.pass(1_300)
    const keys = world.links.map(({ hello }) => hello.session?.key)
    assert.ok(keys.length >= 4)
    assert.equal(keys[1], keys[0])
    assert.notEqual(keys.at(-1), keys[0])
    world.link.welcome(led(world.link.nodeId), 1_000)
    assert.equal((await connecting).session.state, 'held')
  })

  it('ignores a welcome that comes after the session’s TTL', async () => {
    const world = new World()
    const connecting = connectWith(world.ports, 'n1:1', { ttlMs: 9_000 })
    await world.clock.turn()
    world.clock.stall(8_900)
    world.link.welcome()
    world.onDial = (link) => link.welcome()
    await Promise.all([assert.rejects(connecting, ConnectError), world.clock.pass(100)])
  })

  it('fails at once with a refusal that is final', async () => {
    const world = new World()
    world.onDial = (link) => link.refuseHello('LIMIT')
    const connecting = connectWith(world.ports, 'n1:1,n2:1')
    await Promise.all([assert.rejects(connecting, RefusedError), world.clock.turn()])
    assert.equal(world.links.length, 1)
  })

  it('continues after a temporary refusal', async () => {
    const world = new World()
    world.onDial = (link) => (link.nodeId === 1 ? link.refuseHello('STOPPING') : link.welcome())
    const connecting = connectWith(world.ports, 'n1:1,n2:1')
    await world.clock.pass(100)
    assert.equal((await connecting).session.nodeId, 2)
  })

  it('fails with BUSY and the reason if all nodes that reply are overloaded', async () => {
    const world = new World()
    world.onDial = (link) => link.break(new RefusedError('BUSY', 'too little memory'))
    const connecting = connectWith(world.ports, 'n1:1,n2:1', { connectTimeoutMs: 2_000 })
    const ended = assert.rejects(connecting, (error: unknown) => {
      assert.ok(error instanceof ConnectError)
      assert.equal(error.code, 'BUSY')
      assert.match(
        error.message,
        /n1:1 \(\d times: too little memory\), n2:1 \(\d times: the same\)\. The cluster is overloaded/,
      )
      return true
    })
    await world.clock.pass(2_000)
    await ended
  })

  it('is stopped by a signal, and leaves nothing behind', async () => {
    const world = new World()
    const aborter = new AbortController()
    const connecting = connectWith(world.ports, 'n1:1', { signal: aborter.signal })
    await world.clock.turn()
    aborter.abort(new Error('enough'))
    await assert.rejects(connecting, /enough/)
    assert.ok(world.link.closed)
    assert.equal(world.clock.timers, 0)
  })

  it('learns the other nodes from the first', async () => {
    const world = new World()
    await world.connect({}, 'n1:1')
    world.onDial = (link) => link.break(refuse())
    world.link.break()
    await world.clock.pass(500)
    assert.deepEqual(new Set(world.dialled), new Set(['n1:1', 'n2:1', 'n3:1']))
  })

  it('waits longer and longer if a node breaks each stream after the welcome', async () => {
    const world = new World()
    await world.connect()
    world.onDial = (link) => {
      link.welcome()
      link.break()
    }
    world.link.break()
    await world.clock.pass(5_000)
    assert.ok(world.links.length < 20, `${world.links.length} streams in five seconds`)
  })
})
