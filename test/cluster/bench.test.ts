import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compare } from '../../scripts/bench/peers/compare.js'
import { comparisonChart, comparisonTable } from '../../scripts/bench/peers/report.js'
import { STAGES } from '../../scripts/bench/stages/marks.js'
import { traceStages } from '../../scripts/bench/stages/trace.js'
import { NO_REDIS } from '../guards/database-server.js'

const TIMES = { warmUpMs: 0, measuredMs: 3_000 }

test('the trace of the benchmark finds an acquire at every stage, in order', async () => {
  const rows = await traceStages({ workers: 4, ...TIMES }, 1)
  assert.equal(rows.length, STAGES.length + 1)
  for (const { stage, p50Us } of rows) assert.ok(p50Us >= 0, `${stage}: ${p50Us} µs`)
})

test('the comparison runs each workload on the services that can run it', { skip: NO_REDIS }, async () => {
  const chosen = { services: ['lockkeeper', 'redis'], workloads: ['16', 'semaphore'] }
  const rows = await compare({ ...chosen, ...TIMES, rounds: 1, onProgress: () => undefined })
  assert.deepEqual(
    rows.map(({ workload, service, rounds }) => [workload.cycle, service, rounds[0]?.failed]),
    [
      ['own', 'lockkeeper', 0],
      ['own', 'redis', 0],
      ['semaphore', 'lockkeeper', 0],
    ],
  )
  assert.ok(rows[0]!.rounds[0]!.followerCpuMs > 0)
  assert.match(comparisonTable(rows), /\| redis +\| [\d,.]+ +\| \S+ +\| \d+\.\d\d /)
  assert.match(comparisonChart(rows), /^<svg.*16 workers: cycles\/s/s)
})
