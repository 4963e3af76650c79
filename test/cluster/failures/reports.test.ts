import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { parse, stringify } from 'yaml'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { fullTest } from '../../support/full-run.js'
import { initNode } from '../../support/harness/init.js'
import { assertLogged } from '../../support/harness/logged.js'

const TIMEOUT = { timeout: 120_000 }

async function metric(cluster: LocalCluster, name: string, id = 1): Promise<number> {
  const text = await (await fetch(`http://${cluster.adminAddresses[id - 1]}/metrics`)).text()
  return Number(new RegExp(`^lockkeeper_${name}\\{.*\\} (.*)$`, 'm').exec(text)![1])
}

fullTest(
  'reports machines that were tried alone and then got one file, and stops neither',
  TIMEOUT,
  async () => {
    await using cluster = await LocalCluster.create({ nodes: 2 })
    for (const node of cluster.nodes) {
      const file = join(cluster.directory, `node-${node.id}.yaml`)
      const shared = parse(readFileSync(file, 'utf8'))
      writeFileSync(file, stringify({ ...shared, nodes: [shared.nodes[node.id - 1]] }))
      await initNode(file, node.id)
      await node.start()
      await (await connect(cluster.clientAddress(node.id))).close()
      assert.equal(await metric(cluster, 'other_cluster', node.id), 0)
      assert.equal(
        await metric(cluster, 'leader_changes_total', node.id),
        0,
        'the first leader is not a change',
      )
      await node.stop()
      writeFileSync(file, stringify(shared))
    }
    await Promise.all(cluster.nodes.map((node) => node.start()))
    for (const node of cluster.nodes) {
      await assertLogged(node, /names nodes that are not members.*belong to another cluster of this name/s)
      assert.equal(await metric(cluster, 'other_cluster', node.id), 1)
      assert.equal((await cluster.status(node.id))?.role, 'leader')
    }
  },
)

it(
  'reports the time that the clock of a stalled leader has lost, and does not make up for it',
  TIMEOUT,
  async () => {
    await using cluster = await LocalCluster.start({ nodes: 1 })
    await using keeper = await connect(cluster.addresses, { ttlMs: 60_000 })
    const beganMs = performance.now()
    await (await keeper.lock('a')).release({ cooldownMs: 100_000 })
    cluster.node(1).freeze()
    await sleep(2_000)
    cluster.node(1).thaw()
    await assertLogged(cluster.node(1), /the cluster clock lags/)
    assert.ok((await metric(cluster, 'clock_lag_seconds_total')) > 1)
    await keeper.lock('b')
    const countedMs = 100_000 - (await keeper.get('a')).cooldownLeftMs
    assert.ok(countedMs < performance.now() - beganMs - 1_000)
  },
)

it('reports a hold whose waiters have all given up before the scrape', TIMEOUT, async () => {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  await using holder = await connect(cluster.addresses)
  await using waiter = await connect(cluster.addresses)
  for (const limit of [() => ({ waitMs: 100 }), () => ({ signal: AbortSignal.timeout(500) })]) {
    await using _lock = await holder.lock('a')
    assert.equal(await metric(cluster, 'longest_blocking_hold_seconds'), 0)
    await assert.rejects(waiter.lock('a', limit()))
    await waiter.withLock('after the wait', () => undefined)
    assert.ok((await metric(cluster, 'longest_blocking_hold_seconds')) > 0)
  }
})
