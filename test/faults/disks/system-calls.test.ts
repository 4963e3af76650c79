// runner: full-only
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { attachStrace } from '../../../scripts/cluster/traced-disk.js'
import { ownLocks } from '../../../scripts/measure/bench/load.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { NO_STRACE } from '../../support/harness/strace.js'

const ROUNDS = 100

/**
 * For each round, in which every worker acquires and releases once, and for each second, because of timers. Calls that depend
 * on the scheduler or the garbage collector are not counted.
 */
const BUDGETS = [
  { calls: 'fdatasync|fsync|pwritev', perRound: 2.5, perSecond: 15 },
  { calls: 'write|writev|pwrite64', perRound: 22, perSecond: 100 },
  { calls: 'read|readv', perRound: 14, perSecond: 100 },
]

test('the system calls of a leader are within their budget, however many workers share them', {
  skip: NO_STRACE,
  timeout: 120_000,
}, async (t) => {
  await using cluster = await LocalCluster.start()
  const leader = await cluster.settled()
  await using keeper = await connect(cluster.clientAddress(leader.id))
  const cycleOf = ownLocks([keeper])
  for (const workers of [1, 4]) {
    const beganMs = performance.now()
    const detach = await attachStrace(leader.pid!, ['--summary-only', '--summary-columns=calls,name'])
    for (let round = 0; round < ROUNDS; round++)
      await Promise.all(Array.from({ length: workers }, (_, worker) => cycleOf(worker)()))
    const summary = await detach()
    const seconds = (performance.now() - beganMs) / 1_000
    for (const { calls, perRound, perSecond } of BUDGETS) {
      const rows = [...summary.matchAll(new RegExp(`(\\d+) +(?:${calls})$`, 'gm'))]
      const count = rows.reduce((sum, row) => sum + Number(row[1]), 0)
      const budget = Math.round(perRound * ROUNDS + perSecond * seconds)
      const result = `${workers} workers, ${calls}: ${count} calls in ${seconds.toFixed(1)} s; the budget is ${budget}`
      t.diagnostic(result)
      assert.ok(count > 0 && count <= budget, result)
    }
  }
})
