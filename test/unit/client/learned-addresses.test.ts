import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Route } from '../../../src/client/connection/route.js'
import { RefusedError, UnreachableError } from '../../../src/client/errors.js'
import { BackgroundRenewer } from '../../../src/client/renewal/background-renewer.js'
import { Lease } from '../../../src/client/renewal/lease.js'
import { led, World } from './peer.js'

const founded = (leader: number, foundingId?: number) => ({ ...led(leader), foundingId })

/** The user has given only n1, and the session has learned the others from the founding 7. */
async function connected(options = {}) {
  const world = new World()
  const keeper = await world.connect(options, 'n1:1')
  world.link.say({ topology: founded(1, 7) })
  return { world, keeper }
}

describe('a resumed session that is unknown at a learned address', () => {
  const status = (fields) => async () => ({ clusterId: 'c', nodeId: 2, ...fields })
  const cases = {
    'another founding': [status({ topology: founded(2, 8) }), 'held'],
    'another id': [status({ clusterId: 'd', topology: founded(2, 7) }), 'held'],
    'no reply': [() => Promise.reject(new UnreachableError('connection refused')), 'held'],
    'its own founding': [status({ topology: founded(2, 7) }), 'lost'],
    'no founding': [status({ topology: founded(2) }), 'lost'],
    'a denial': [() => Promise.reject(new RefusedError('PERMISSION_DENIED', 'no role')), 'held'],
  }
  for (const [answer, [onCall, state]] of Object.entries(cases))
    it(`is ${state} after ${answer} there`, async () => {
      const { world, keeper } = await connected()
      world.onCall = onCall
      world.onDial = (link) =>
        link.nodeId === 2 ? link.refuseHello('SESSION_UNKNOWN') : link.welcome(founded(3, 7))
      world.link.break()
      await world.clock.pass(500)
      assert.equal(world.dialled[1], 'n2:1')
      assert.equal(keeper.session.state, state)
    })

  it('is lost at once if the user has given that address', async () => {
    const world = new World()
    const keeper = await world.connect()
    world.onCall = () => assert.fail('it has asked')
    world.onDial = (link) => link.refuseHello('SESSION_UNKNOWN')
    world.link.break()
    await world.clock.pass(100)
    assert.equal(keeper.session.state, 'lost')
  })
})

describe('a new session at a learned address', () => {
  for (const [what, answer] of Object.entries({
    'a welcome of another founding': (link) => link.welcome(founded(link.nodeId, 8)),
    WRONG_CLUSTER: (link) => link.refuseHello('WRONG_CLUSTER'),
    'a limit of another cluster': (link) => link.refuseHello('LIMIT'),
  }))
    it(`names its cluster, and goes on after ${what}`, async () => {
      const { world, keeper } = await connected()
      world.link.say({ topology: founded(2) })
      world.link.say({ sessionEnded: { reason: 0 } })
      world.onCall = async () => ({ clusterId: 'c', topology: founded(2, 8) })
      world.onDial = (link) => (link.nodeId === 1 ? link.welcome(founded(1, 7)) : answer(link))
      keeper.lock('job').catch(String)
      await world.clock.pass(200)
      const tried = world.links
        .slice(1)
        .map((link) => [link.address, link.hello.clusterId, link.count('acquire')])
      assert.deepEqual(tried, [
        ['n2:1', 'c', 0],
        ['n3:1', 'c', 0],
        ['n1:1', '', 1],
      ])
    })
})

it('lets the background renewer expect the cluster only at learned addresses', async (context) => {
  const world = new World()
  const call = context.mock.method(world.connector, 'call')
  const { memory } = new Lease(world.clock.nowMs(), 9_000, undefined)
  const config = { addresses: ['n1:1'], topology: led(0), ttlMs: 9_000, maxStallMs: 60_000, memory }
  const cluster = { clusterId: 'c', foundingId: 7 }
  new BackgroundRenewer(world, config).learn({ topology: founded(1, 7), cluster })
  world.onCall = () => Promise.reject(new UnreachableError('connection refused'))
  await world.clock.pass(7_000)
  const expected = new Map(
    call.mock.calls.map(({ arguments: [address, , , , cluster] }) => [address, cluster]),
  )
  assert.deepEqual(
    [expected.get('n1:1'), expected.get('n2:1')],
    [undefined, { clusterId: 'c', foundingId: 7 }],
  )
})

it('keeps a founding until another one, or another id, replaces it', () => {
  const route = new Route(['n1:1'])
  const after = (clusterId: string, foundingId?: number) => {
    route.learn(founded(1, foundingId), 'n1:1', clusterId)
    return route.expectedAt('n2:1').foundingId
  }
  assert.deepEqual([after('c', 7), after('c'), after('c', 8), after('d')], [7, 7, 8, undefined])
})
