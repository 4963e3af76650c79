// runner: full-only

import assert from 'node:assert/strict'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { firstTokenAt } from '../../../src/machine/cluster/founding.js'
import { loadCluster } from '../../../src/platform/config/config.js'
import { initNode } from '../../support/harness/init.js'

test('tokensFromClock leaves a cluster alone, and gives greater tokens to one that a bare majority creates again', {
  timeout: 180_000,
}, async () => {
  await using cluster = await LocalCluster.create()
  async function tokenWith(...ids: number[]): Promise<number> {
    await Promise.all(ids.map((id) => cluster.node(id).start()))
    const keeper = await connect(cluster.addresses, { connectTimeoutMs: 60_000 })
    const { token } = await keeper.lock('payout')
    await keeper.close({ waitFor: 'work' })
    await Promise.all(ids.map((id) => cluster.node(id).stop()))
    return token
  }

  assert.equal(await tokenWith(1, 2), 1)
  for (const id of [1, 2]) {
    const file = join(cluster.directory, `node-${id}.yaml`)
    writeFileSync(file, readFileSync(file, 'utf8').replace('  tokensFromClock: false\n', ''))
  }
  assert.equal(await tokenWith(1, 2), 3)

  for (const id of [1, 2]) {
    rmSync(cluster.dataDirectory(id), { recursive: true })
    await initNode(join(cluster.directory, `node-${id}.yaml`), id)
  }
  const least = firstTokenAt(Date.now())
  const first = await tokenWith(1, 2)
  assert.ok(first > least)
  assert.ok((await tokenWith(2, 3)) > first, 'a late founder with tokens from 1 follows the log')
})

test('the configurations for production take their tokens from the clock', () => {
  for (const name of ['three', 'five', 'secure'])
    assert.equal(loadCluster(`cluster-configs/${name}.yaml`).cluster.tokensFromClock, true)
})
