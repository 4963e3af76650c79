import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { effort } from '../../support/full-run.js'
import { assertNothingLost, Load } from '../../support/harness/load.js'

const KILLS_OF_LEADER = effort(2, 5)
const FIRST_GRANT_MS_MAX = 1_500

test('kill -9 of the leader under load loses nothing, and the failover takes less than 1.5 s', {
  timeout: 90_000,
}, async (t) => {
  await using cluster = await LocalCluster.start()
  await using load = await Load.start(cluster)
  const tookMs: number[] = []
  for (let round = 1; round <= KILLS_OF_LEADER; round++) {
    await load.progress()
    const leader = await cluster.leader()
    await leader.kill()
    tookMs.push(await load.firstGrant(`first/${round}`))
    await leader.start()
  }
  t.diagnostic(`kill -9 of the leader to the first grant: ${tookMs.map(Math.round).join(', ')} ms`)
  await assertNothingLost(t, load)
  for (const ms of tookMs) assert.ok(ms <= FIRST_GRANT_MS_MAX, `the first grant came after ${ms} ms`)
})
