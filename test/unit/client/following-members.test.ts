import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { connectWith } from '../../../src/client/connect.js'
import { Route } from '../../../src/client/connection/route.js'
import { UnreachableError } from '../../../src/client/errors.js'
import { PLAIN_NAME_STATE } from '../service/plain.js'
import { World } from './peer.js'

function statusOf(ids: readonly number[], leaderId = ids[0]!, clusterId = 'c') {
  const members = ids.map((id) => ({ id, clientAddress: `n${id}:1`, peerAddress: '', connected: true }))
  return { clusterId, topology: { leaderId, foundingId: 7, members } }
}

/** Only its members answer. A watch gets a response every `everyMs`. */
class ChangingCluster {
  readonly world = new World()
  ids = [1, 2, 3]
  /** The address that has served a read or a watch last. */
  served = ''

  constructor(everyMs: number) {
    const { world } = this
    world.onCall = async (address, method) => {
      this.#reach(address)
      if (method === 'getStatus') return statusOf(this.ids)
      this.served = address
      return { name: PLAIN_NAME_STATE }
    }
    const serve = (address: string): void => {
      this.#reach(address)
      this.served = address
    }
    world.onWatch = async function* (address, _, signal) {
      for (;;) {
        serve(address)
        yield { state: undefined, changes: [], revision: 1 }
        await new Promise<void>((resolve, reject) => {
          world.clock.after(everyMs, resolve)
          signal.addEventListener('abort', () => reject(signal.reason))
        })
      }
    }
  }

  /** Replaces every node, one at a time. */
  async replaceAll(eachSecond: () => void = () => undefined): Promise<void> {
    for (const ids of [
      [1, 2, 3],
      [2, 3, 4],
      [3, 4, 5],
      [4, 5, 6],
    ]) {
      this.ids = ids
      for (let second = 0; second < 12; second++) {
        eachSecond()
        for (let k = 0; k < 10; k++) await this.world.clock.pass(100)
      }
    }
  }

  #reach(address: string): void {
    if (!this.ids.some((id) => address === `n${id}:1`)) throw new UnreachableError('connection refused')
  }
}

describe('a keeper without a session', () => {
  for (const [name, everyMs] of [
    ['quiet', 3_600_000],
    ['busy', 500],
  ] as const)
    it(`follows the members while it watches a ${name} name`, async () => {
      const cluster = new ChangingCluster(everyMs)
      const keeper = await connectWith(cluster.world.ports, 'n3:1', { lazy: true })
      const watching = keeper
        .watch('e')
        .next()
        .catch(() => undefined)
      await cluster.replaceAll()
      assert.match(cluster.served, /^n[456]:1$/)
      await keeper.close()
      await watching
    })

  it('follows the members while it reads', async () => {
    const cluster = new ChangingCluster(0)
    const keeper = await connectWith(cluster.world.ports, 'n1:1', { lazy: true })
    const reads: Promise<unknown>[] = []
    await cluster.replaceAll(() => void reads.push(keeper.get('e')))
    await Promise.all(reads)
    assert.match(cluster.served, /^n[456]:1$/)
    await keeper.close()
  })
})

describe('the members in the status of a node', () => {
  it('are not tried while a tunnel works, and take turns with it when it fails', () => {
    const route = new Route(['tunnel:1'])
    route.learnStatus(statusOf([1, 2]), 'tunnel:1')
    assert.deepEqual([route.next(), route.next()], ['tunnel:1', 'tunnel:1'])
    let address = 'tunnel:1'
    const tried = Array.from({ length: 4 }, () => {
      address = route.next(address)
      route.trying(address)
      return address
    })
    assert.deepEqual(tried, ['tunnel:1', 'n1:1', 'tunnel:1', 'n2:1'])
    assert.deepEqual(route.expectedAt('n1:1'), { clusterId: 'c', foundingId: 7 })
  })

  it('do not come from a node without a leader, or from another cluster than that of the session', () => {
    const route = new Route(['n1:1'])
    route.learn(statusOf([1]).topology, 'n1:1', 'c')
    route.learnStatus(statusOf([4]), 'n1:1')
    route.learnStatus(statusOf([2], 0), 'n1:1')
    route.learnStatus(statusOf([9], 9, 'other'), 'n1:1')
    assert.deepEqual(route.addresses, ['n1:1', 'n4:1'])
  })
})
