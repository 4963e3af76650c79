import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { describe, it } from 'node:test'
import { Route } from '../../../src/client/connection/route.js'
import { NoReplyError, UnreachableError } from '../../../src/client/errors.js'
import {
  ConnectError,
  connect,
  type Keeper,
  type Lock,
  liveness,
  RefusedError,
} from '../../../src/client/index.js'
import { callAnyNode } from '../../../src/client/reading/any-node.js'
import { pause } from '../../../src/platform/pause.js'
import { noLeader } from '../../../src/protocol/refusal.js'
import { led, TTL_MS, World } from './peer.js'

async function granted(world: World, keeper: Keeper): Promise<Lock> {
  const locking = keeper.lock('a')
  await world.clock.turn()
  world.link.grant(world.link.last('acquire'), 7)
  return await locking
}

function stopAllNodes(world: World): void {
  world.onDial = (link) => link.break()
  world.link.break()
}

describe('a client during an outage', () => {
  it('reports that no node can be reached, not that the lock is taken', async () => {
    const world = new World()
    const keeper = await world.connect({ connectTimeoutMs: 1_000 })
    stopAllNodes(world)
    const calls = [
      keeper.lock('a', { waitMs: 100 }),
      keeper.lock('a', { ifAvailable: true }),
      keeper.tryLock('a', { waitMs: 100 }),
    ]
    await Promise.all([...calls.map((call) => assert.rejects(call, ConnectError)), world.clock.pass(1_100)])
  })

  it('reports nodes that are silent, or have no leader', async () => {
    for (const [leader, message] of [
      [1, /no node has replied/],
      [0, /has no leader/],
    ] as const) {
      const world = new World()
      const keeper = await world.connect()
      world.link.say({ topology: led(leader) })
      await Promise.all([
        assert.rejects(keeper.lock('a', { waitMs: 1_000 }), { code: 'NO_LEADER', message }),
        world.clock.pass(1_600),
      ])
    }
  })

  it('says why a node has failed a read, also if the time was too short for its last attempt', async () => {
    const { clock } = new World()
    const search = {
      clock,
      random: () => 0.5,
      route: new Route(['n1:1']),
      first: undefined,
      timeoutMs: 1_000,
    }
    const reading = callAnyNode(search, async (_, withinMs) => {
      await pause(clock, Math.min(withinMs, 600))
      throw withinMs < 600 ? new NoReplyError('no reply') : new UnreachableError('another cluster answers')
    })
    await Promise.all([assert.rejects(reading, /n1:1 \(once: another cluster answers\)/), clock.pass(2_000)])
  })

  it('keeps the terms of the protocol out of its errors', async () => {
    const world = new World()
    const keeper = await world.connect()
    world.link.break(new RefusedError('NO_LEADER', noLeader(5).message))
    const message =
      /n1:1 \(once: no leader with a majority replied within 5 ms\), n2:1 \(once: no reply within/
    await Promise.all([assert.rejects(keeper.lock('a', { waitMs: 2_000 }), message), world.clock.pass(2_600)])
    await assert.rejects(
      connect('127.0.0.1:1', { connectTimeoutMs: 300 }),
      (error) => !/UNAVAILABLE/.test(`${error}`),
    )
  })

  it('leaves an "await using" block after connectTimeoutMs, and still releases the lock later', async () => {
    const world = new World()
    const keeper = await world.connect({ connectTimeoutMs: 1_000 })
    const lock = await granted(world, keeper)
    stopAllNodes(world)
    await Promise.all([lock[Symbol.asyncDispose](), world.clock.pass(1_000)])
    world.onDial = (link) => link.welcome()
    await world.clock.pass(500)
    assert.equal(world.link.count('release'), 1)
  })

  it('retries with a new session, and says how each attempt has ended', async () => {
    const world = new World()
    const keeper = await world.connect({ connectTimeoutMs: 1_000 })
    stopAllNodes(world)
    const error = { code: 'NOT_CONNECTED', message: /1 × SESSION_LOST, 2 × NOT_CONNECTED.* tried: n1:1/ }
    await Promise.all([assert.rejects(keeper.lock('a', { retries: 2 }), error), world.clock.pass(2 * TTL_MS)])
  })

  it('reports each step to listeners and the logger, and warns the holder before the loss', async () => {
    const world = new World()
    const lines: string[] = []
    const log = (line: string): unknown => lines.push(line)
    const keeper = await world.connect({ logger: { info: log, warn: log } })
    const kinds: string[] = []
    keeper.onEvent(({ kind }) => kinds.push(kind))
    const lock = await granted(world, keeper)
    const warnings: number[] = []
    lock.onExpiring((remainingMs) => warnings.push(remainingMs))
    stopAllNodes(world)
    await world.clock.pass(6_100)
    lock.onExpiring((remainingMs) => warnings.push(remainingMs))
    assert.deepEqual(warnings.map(Math.round), [2_550, 2_450])
    world.onDial = (link) => link.welcome()
    await world.clock.pass(500)
    stopAllNodes(world)
    await world.clock.pass(TTL_MS)
    await keeper.close()
    assert.equal(
      kinds.join(' '),
      'disconnected unsure recovered lateRenewal moved disconnected unsure lost closed',
    )
    assert.equal(lines.length, kinds.length)
    assert.equal(lines[1], 'lockkeeper: renewals are not acknowledged; all locks are lost in 2550 ms')
  })

  it('fails its liveness probe only while it acts on a claim that it cannot renew', async (t) => {
    const world = new World()
    let lock: Lock | undefined = await granted(world, await world.connect())
    const server = createServer(liveness(() => lock).handler).listen(0, '127.0.0.1')
    t.after(() => server.close().closeAllConnections())
    await once(server, 'listening')
    const probe = async (): Promise<string> => {
      const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
      return `${response.status} ${await response.text()}`
    }
    assert.equal(await probe(), '200 ok\n')
    await world.clock.pass(6_100)
    assert.match(await probe(), /^503 .*cannot be renewed/)
    await world.clock.pass(TTL_MS)
    assert.match(await probe(), /^503 .*was lost/)
    lock = undefined
    assert.equal(await probe(), '200 ok\n')
  })
})
