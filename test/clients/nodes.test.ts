import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { BreakableCluster } from '../../scripts/cluster/breakable-cluster.js'
import { NO_POSTGRES } from '../compatibility/guards/database-server.js'
import { fullTest } from '../support/full-run.js'
import { eventually } from '../support/harness/eventually.js'
import { CounterDatabase } from './counters.js'
import { type ClientDriver, connectAll, STEP_MS_MAX } from './driver.js'
import { NO_TOOLS } from './tools.js'

/** A request that took effect twice would leave a name taken, and a lost resize would refuse the permits. */
async function takeFreeAndResize(client: ClientDriver, held: string, capacity: number): Promise<void> {
  const free = ['a', 'b', 'c'].map((each) => `${held}/${each}`)
  const name = `${held}/pool`
  const [locks] = await Promise.all([
    client.call('lockAny', { names: [held, ...free], count: 2 }),
    client.call('resize', { name, capacity }),
  ])
  assert.deepEqual(
    locks.map(([each]) => each),
    free.slice(0, 2),
  )
  locks.push([name, await client.call('permits', { name, permits: capacity, capacity: 2 })])
  await Promise.all(locks.map(([, token]) => client.call('release', { token })))
}

/** Each acquire follows a release that is only queued. A try-lock would fail if it passed that release. */
async function cycleWithoutWaiting(client: ClientDriver, name: string): Promise<void> {
  const tokens = await client.call('cycle', { name, count: 3 })
  tokens.push(...(await client.call('cycle', { name, count: 2, try: true })))
  assert.ok(
    tokens.every((token, k) => token > (tokens[k - 1] ?? 0)),
    `${tokens}`,
  )
}

describe('all clients keep their locks and increment one guarded row', {
  skip: NO_TOOLS || NO_POSTGRES,
}, () => {
  const counters = new CounterDatabase()
  let network: BreakableCluster
  before(async () => {
    network = await BreakableCluster.start()
  })
  after(() => network[Symbol.asyncDispose]())

  /** No call may fail. `progress` waits until each client has made more increments. */
  async function during(
    name: string,
    fault: (progress: () => Promise<unknown>) => Promise<void>,
  ): Promise<void> {
    const row = await counters.create(name)
    // The clients must learn of the other nodes.
    await using clients = await connectAll(
      network.cluster.clientAddress((await network.cluster.settled()).id),
    )
    const kept = await Promise.all(clients.map((client, k) => client.call('lock', { name: `${name}/${k}` })))
    for (const client of clients) void client.call('observe', { name })
    for (const client of clients) await client.event(/leader none/)
    const counts = clients.map(() => 0)
    let isOver = false
    const work = async (client: ClientDriver, k: number): Promise<void> => {
      for (; !isOver; counts[k]!++) {
        const token = await client.call('campaign', { name, value: 'writer' })
        await client.call('increment', { ...row, token })
        if (client.isFull) await takeFreeAndResize(client, `${name}/${k}`, 1 + (counts[k]! % 2))
        assert.equal(await client.call('release', { token }), 'released')
      }
    }
    const cycle = async (client: ClientDriver, k: number): Promise<void> => {
      while (client.isFull && !isOver) await cycleWithoutWaiting(client, `${name}/queued/${k}`)
    }
    const working = Promise.all([...clients.map(work), ...clients.map(cycle)])
    const progress = () => {
      const goals = counts.map((count) => count + 3)
      return eventually(
        'all clients write',
        STEP_MS_MAX,
        () => counts.every((count, k) => count >= goals[k]!) || undefined,
      )
    }
    await Promise.race([working, progress().then(() => fault(progress))])
    isOver = true
    await working
    const total = counts.reduce((sum, count) => sum + count)
    assert.equal(await counters.read(name), total)
    for (const [k, client] of clients.entries()) {
      assert.equal(await client.call('release', { token: kept[k]! }), 'released')
      const token = await client.call('campaign', { name, value: `last ${k}` })
      await client.event(new RegExp(`leader last ${k}`))
      await client.call('release', { token })
    }
  }

  it('while leaders are killed', () =>
    during('killed', async (progress) => {
      for (const _ of [1, 2]) {
        const leader = await network.cluster.settled()
        await leader.kill()
        await progress()
        await leader.start()
      }
    }))

  fullTest('while the leader is frozen', () =>
    during('frozen', async (progress) => {
      const leader = await network.cluster.leader()
      leader.freeze()
      await progress().finally(() => leader.thaw())
    }),
  )

  fullTest('while the leader is cut off from the other nodes', () =>
    during('cut off', async (progress) => {
      network.isolate((await network.cluster.leader()).id)
      await progress().finally(() => network.heal())
    }),
  )

  fullTest('during a rolling restart', () =>
    during('restart', async (progress) => {
      for (const node of network.cluster.nodes) {
        await node.stop()
        await node.start()
        await network.cluster.settled()
        await progress()
      }
    }),
  )
})
