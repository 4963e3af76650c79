// runner: full-only

import assert from 'node:assert/strict'
import { rm } from 'node:fs/promises'
import { test } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { runCli } from '../../support/harness/cli.js'

test('a node warns as long as it would create a second cluster on an empty disk', {
  timeout: 120_000,
}, async () => {
  await using cluster = await LocalCluster.create({ nodes: 1 })
  const node = cluster.node(1)
  async function warnings(): Promise<boolean[]> {
    const { stdout } = await runCli(['status', '--wait', '1m', '--connect', cluster.addresses])
    const metrics = await (
      await fetch(`http://${/admin at ([\d.:]+)/.exec(node.output())![1]}/metrics`)
    ).text()
    return [
      /node 1 could create a second cluster/.test(stdout),
      /^lockkeeper_would_create_cluster.* 1$/m.test(metrics),
    ]
  }

  await node.start()
  assert.deepEqual(await warnings(), [true, true])
  await node.stop()
  await node.start({ LOCKKEEPER_JOIN: '1' })
  assert.deepEqual(await warnings(), [false, false])
  await node.stop()
  await node.start()
  await cluster.markCreated()
  assert.deepEqual(await warnings(), [false, false])

  await node.stop()
  await rm(cluster.dataDirectory(1), { recursive: true })
  await node.start()
  assert.deepEqual((await cluster.status(1))?.topology?.members, [])
  assert.match(
    (await runCli(['status', '--connect', cluster.addresses])).stdout,
    /empty disk.*lockkeeper restore/s,
  )
})
