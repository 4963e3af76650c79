import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { connectWith } from '../../../src/client/connect.js'
import { UnreachableError } from '../../../src/client/errors.js'
import type { Topology } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { led, TTL_MS, World } from './peer.js'

const ALONE: Topology = { leaderId: 1, members: led(1).members.slice(0, 1), foundingId: 7 }

/** Node 1 says that it is alone. Resolves with the node that the client uses, and with those that it has asked. */
async function opened(reply: object | undefined, first = ALONE, addresses = 'n1:1,n2:1') {
  const world = new World()
  const asked: string[] = []
  world.onDial = (link) => link.welcome(link.nodeId === 1 ? first : led(2))
  world.onCall = async (address) => {
    asked.push(address)
    if (reply === undefined) throw new UnreachableError('connection refused')
    return { clusterId: 'c', nodeId: 2, ...reply }
  }
  const keeper = connectWith(world.ports, addresses, { ttlMs: TTL_MS })
  await world.clock.pass(200)
  return { nodeId: (await keeper).session.nodeId, asked }
}

describe('a client whose first node is alone', () => {
  const cases: [what: string, reply: object | undefined, nodeId: number][] = [
    ['leaves it if another address is of another founding', { topology: { ...led(0), foundingId: 8 } }, 2],
    ['leaves it if another node of a cluster with that name leads', { topology: led(2) }, 2],
    ['stays if the other node was removed from its cluster', { topology: { ...led(0), foundingId: 7 } }, 1],
    ['stays if the other node waits to join', { topology: { leaderId: 0, members: [] } }, 1],
    ['stays if the other cluster has another name', { clusterId: 'd', topology: led(2) }, 1],
    ['stays if the other address does not reply', undefined, 1],
  ]
  for (const [what, reply, nodeId] of cases)
    it(what, async () => assert.deepEqual(await opened(reply), { nodeId, asked: ['n2:1'] }))

  it('asks nobody if it knows no other address, nor does a client of several nodes', async () => {
    assert.deepEqual(await opened({}, ALONE, 'n1:1'), { nodeId: 1, asked: [] })
    assert.deepEqual(await opened({}, led(1)), { nodeId: 1, asked: [] })
  })
})
