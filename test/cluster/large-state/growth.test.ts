// runner: full-only

import assert from 'node:assert/strict'
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { residentOf } from '../../../scripts/measure/bench/node-watch.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { churn, SMALL } from '../../support/harness/log-growth.js'

const TTL_MS = 60_000
/** V8 enlarges its heap until then: by some 25 MiB after the first round. */
const ROUNDS_TO_SETTLE = 3
const ROUNDS = 5
const MIB_PER_ROUND = 15
/** The reserve of a node. LevelDB compacts the log when it has four tables of 16 MiB, so the directory grows and shrinks. */
const DISK_MIB_MAX = 144
/** Soon after such a compaction: the log of ten checkpoints, the write buffer, and one round. */
const COMPACTED_MIB_MAX = 64
/**
 * Uncollected garbage makes up to 50 MiB of difference. So the smaller of the last two rounds is compared with the
 * larger of two settled ones.
 */
const RSS_GROWTH_MIB_MAX = 40
const skip = process.platform !== 'linux' && 'needs /proc'

test('acquiring and releasing for ever does not let a node grow', { skip, timeout: 280_000 }, async (t) => {
  await using cluster = await LocalCluster.start(SMALL)
  await using keeper = await connect(cluster.addresses, { ttlMs: TTL_MS })
  const watched = cluster.nodes.map((node) => ({ node, disk: [] as number[], memory: [] as number[] }))
  for (let round = 1; round <= ROUNDS_TO_SETTLE + ROUNDS; round++) {
    await churn(keeper, MIB_PER_ROUND)
    for (const { node, disk, memory } of watched) {
      assert.ok(node.isRunning)
      disk.push(Math.round(await mibIn(cluster.dataDirectory(node.id))))
      memory.push(Math.round(residentOf(node).ownMiB))
    }
  }
  for (const { disk, memory } of watched) {
    const shown = `after each ${MIB_PER_ROUND} MiB of log: ${disk} MiB on disk, ${memory} MiB of memory`
    t.diagnostic(shown)
    assert.ok(Math.max(...disk) <= DISK_MIB_MAX, shown)
    assert.ok(Math.min(...disk.slice(-ROUNDS)) <= COMPACTED_MIB_MAX, shown)
    const settled = Math.max(...memory.slice(ROUNDS_TO_SETTLE - 2, ROUNDS_TO_SETTLE))
    assert.ok(Math.min(...memory.slice(-2)) <= settled + RSS_GROWTH_MIB_MAX, shown)
  }
})

/** LevelDB renames and removes files meanwhile. */
async function mibIn(directory: string): Promise<number> {
  const files = await readdir(directory, { recursive: true })
  const sizes = await Promise.all(
    files.map(async (file) => {
      const found = await stat(join(directory, file)).catch(() => undefined)
      return found?.isFile() ? found.size : 0
    }),
  )
  return sizes.reduce((sum, bytes) => sum + bytes, 0) / (1024 * 1024)
}
