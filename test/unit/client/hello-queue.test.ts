import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { connectWith } from '../../../src/client/connect.js'
import type { Keeper } from '../../../src/client/keeper.js'
import type { RenewalChannel } from '../../../src/client/ports.js'
import { HELLOS_MAX } from '../../../src/client/session/dialling/hello-queue.js'
import { led, type NodeLink, TTL_MS, World } from './peer.js'

const MORE = 50
const RENEWAL_MS = TTL_MS / 3

/** More sessions than may send a hello at once, all attached to n1, which then sends nothing by itself. */
async function crowd(count = HELLOS_MAX + MORE, welcome = (link: NodeLink, _: number) => link.welcome()) {
  const world = new World()
  const keepers: Keeper[] = []
  world.onDial = (link) => welcome(link, keepers.length)
  while (keepers.length < count) {
    const opening = Array.from({ length: Math.min(HELLOS_MAX, count - keepers.length) }, () =>
      connectWith(world.ports, 'n1:1,n2:1,n3:1', { ttlMs: TTL_MS }),
    )
    await world.clock.pass(0)
    keepers.push(...(await Promise.all(opening)))
  }
  world.onDial = () => undefined
  const at = (node: number) => world.links.filter((link) => link.nodeId === node)
  return { world, keepers, at }
}

/**
 * Eight times as many sessions as may send a hello lose n1. Node n2 takes 1.5 s for a welcome, so the last ones wait longer than their TTL.
 * `last` is what distinguishes those. Resolves with the number of lost sessions.
 */
async function slowFailover(last: {
  credential?: string
  foundingId?: number
  ttlMs?: number
}): Promise<number> {
  const lastKeys = new Set<number>()
  const connections = [{}, {}, {}]
  const renew: RenewalChannel['renew'] = (sessions, onDone) => {
    assert.ok(sessions.length <= 1_000)
    const ttlsMs = sessions.map(({ key }) => (lastKeys.has(key) ? (last.ttlMs ?? TTL_MS) : TTL_MS))
    return world.clock.after(10, () => onDone(ttlsMs)).cancel
  }
  const welcome = (link: NodeLink): void => {
    const { credential = '', foundingId = 1 } = lastKeys.has(link.hello.session!.key) ? last : {}
    const renewalChannel = () => ({ connection: connections[link.nodeId], credential, renew })
    Object.assign(link, { renewalChannel }).welcome({ ...led(link.nodeId), foundingId })
  }
  const { world, keepers, at } = await crowd(8 * HELLOS_MAX, (link, opened) => {
    if (opened === 7 * HELLOS_MAX) lastKeys.add(link.hello.session!.key)
    welcome(link)
  })
  world.onDial = (link) => void world.clock.after(1_500, () => welcome(link))
  for (const link of at(1).slice(0, -HELLOS_MAX)) link.break()
  await world.clock.pass(100)
  for (const link of at(1)) link.break()
  await world.clock.pass(8 * 1_500)
  assert.ok(keepers.every(({ session }) => session.state === 'lost' || session.nodeId === 2))
  return keepers.filter(({ session }) => session.state === 'lost').length
}

describe('the sessions of a process that look for another node at once', () => {
  it('move to a new leader no faster than it welcomes them', async () => {
    const { world, keepers, at } = await crowd()
    for (const link of at(1)) link.say({ topology: led(2) })
    await world.clock.pass(100)
    assert.equal(at(2).length, HELLOS_MAX)

    at(2)[0]!.welcome()
    await world.clock.pass(500)
    assert.equal(at(2).length, HELLOS_MAX + 1)

    for (const link of at(2).slice(1, 10)) link.welcome()
    await world.clock.turn()
    assert.equal(at(2).length, HELLOS_MAX + 10)

    world.onDial = (link) => link.welcome()
    for (const link of at(2).slice(10)) link.welcome()
    await world.clock.pass(0)
    assert.ok(keepers.every(({ session }) => session.nodeId === 2))
  })

  it('are renewed while they wait for longer than their TTL', async () => {
    assert.equal(await slowFailover({}), 0)
  })

  it('are not renewed with another credential or in another cluster', async () => {
    assert.equal(await slowFailover({ credential: 'other' }), HELLOS_MAX)
    assert.equal(await slowFailover({ foundingId: 2 }), HELLOS_MAX)
  })

  it('do not count a renewal that the node has refused (P6)', async () => {
    assert.equal(await slowFailover({ ttlMs: 0 }), HELLOS_MAX)
  })

  it('move once, and on to the leader only with their next request', async () => {
    const { world, keepers, at } = await crowd()
    world.onDial = (link) => void world.clock.after(50, () => link.welcome(led(3)))
    for (const link of at(1)) link.break()
    await world.clock.pass(RENEWAL_MS + 200)
    assert.deepEqual([at(2).length, at(3).length], [keepers.length, 0])
    void keepers[0]!.lock('a')
    await world.clock.pass(150)
    assert.deepEqual([keepers[0]!.session.nodeId, at(3).length], [3, 1])
  })

  it('go before sessions that are not open yet', async () => {
    const { world, at } = await crowd(1)
    for (let k = 0; k < HELLOS_MAX + MORE; k++) void connectWith(world.ports, 'n2:1', { ttlMs: TTL_MS })
    at(1)[0]!.break()
    await world.clock.pass(100)
    at(2)[0]!.welcome()
    await world.clock.turn()
    assert.equal(at(2)[HELLOS_MAX]!.hello.session!.key, at(1)[0]!.hello.session!.key)
  })

  it('send no further hello if their slow node replies after all', async () => {
    const { world, keepers, at } = await crowd()
    await world.clock.pass(RENEWAL_MS + 600)
    for (const link of at(1)) link.renewed()
    await world.clock.pass(100)
    assert.equal(at(2).length, HELLOS_MAX)
    assert.ok(at(2).every(({ closed }) => closed))
    assert.ok(keepers.every(({ session }) => session.nodeId === 1 && session.state === 'held'))
  })

  it('all skip a dead node when the first of them has waited for it in vain', async () => {
    const { world, keepers, at } = await crowd()
    world.onDial = (link) => link.nodeId === 3 && link.welcome()
    for (const link of at(1)) link.break()
    await world.clock.pass(2_500)
    assert.equal(at(2).length, HELLOS_MAX)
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
    assert.deepEqual([again.session.nodeId, at(2).length], [2, HELLOS_MAX + 1])
  })
})
