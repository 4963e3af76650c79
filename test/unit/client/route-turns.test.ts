/** Reads and watches share the keeper's route with each other and with its session. */
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Route } from '../../../src/client/connection/route.js'
import { ConnectError, UnreachableError } from '../../../src/client/errors.js'
import { Reader } from '../../../src/client/reading/reads.js'
import { Watcher } from '../../../src/client/reading/watcher.js'
import { led, World } from './peer.js'

const TIMEOUT_MS = 5_000
const TUNNEL = 'tunnel:1'
const topology = { leaderId: 1, members: led(1).members.slice(0, 1) }

const sources = {
  session: (route: Route) => route.learn(topology, TUNNEL, 'c'),
  status: (route: Route) => route.learnStatus({ clusterId: 'c', topology }, TUNNEL),
}

const searches = {
  read: (world: World, route: Route) => new Reader(world.ports, route, TIMEOUT_MS, () => undefined).get('e'),
  watch: (world: World, route: Route) =>
    new Watcher(world.ports, route, TIMEOUT_MS, () => undefined, new AbortController().signal)
      .watch('e', {})
      .next(),
}

/** Every address refuses. `onAttempt` is called with each one that is tried. */
function outage(onAttempt: (address: string) => void): World {
  const world = new World()
  const refuse = (address: string): never => {
    onAttempt(address)
    throw new UnreachableError('connection refused')
  }
  world.onCall = async (address) => refuse(address)
  world.onWatch = async function* (address) {
    yield refuse(address)
  }
  return world
}

async function addressesNamedBy(search: Promise<unknown>, world: World): Promise<string[]> {
  const failure = search.catch((error) => error)
  for (let ms = 0; ms < 2 * TIMEOUT_MS; ms += 10) await world.clock.pass(10)
  const error = await failure
  assert.ok(error instanceof ConnectError)
  return error.tried.map(({ address }) => address)
}

for (const [source, learn] of Object.entries(sources))
  describe(`behind a tunnel, with a member that is known from a ${source}`, () => {
    for (const [kind, search] of Object.entries(searches)) {
      it(`a ${kind} begins at the tunnel, and then alternates`, async () => {
        const route = new Route([TUNNEL])
        learn(route)
        const attempts: string[] = []
        const world = outage((address) => attempts.push(address))
        await addressesNamedBy(search(world, route), world)
        const first = source === 'status' ? [TUNNEL] : []
        const expected = [...first, TUNNEL, 'n1:1', TUNNEL, 'n1:1']
        assert.deepEqual(attempts.slice(0, expected.length), expected)
      })

      it(`a ${kind} tries both, although another caller asks between any two of its attempts`, async () => {
        const route = new Route([TUNNEL])
        learn(route)
        const world = outage(() => route.next())
        assert.deepEqual(await addressesNamedBy(search(world, route), world), [TUNNEL, 'n1:1'])
      })
    }
  })
