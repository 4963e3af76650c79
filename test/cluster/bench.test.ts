import assert from 'node:assert/strict'
import { test } from 'node:test'
import { measureFullLoad } from '../../scripts/bench/full-load.js'
import { measureLargeState } from '../../scripts/bench/large-state.js'
import { withKeepers } from '../../scripts/bench/load.js'
import { comparisonChart } from '../../scripts/bench/peers/chart.js'
import { compare } from '../../scripts/bench/peers/compare.js'
import { type CycleTimes, isSustained, summarize } from '../../scripts/bench/peers/figures.js'
import { comparisonReport } from '../../scripts/bench/peers/report.js'
import { WORKLOADS } from '../../scripts/bench/peers/workloads.js'
import { whyNoPerf } from '../../scripts/bench/perf.js'
import { sampledTurns } from '../../scripts/bench/sampled-turns.js'
import { STAGES } from '../../scripts/bench/stages/marks.js'
import { traceReport } from '../../scripts/bench/stages/report.js'
import { traceStages } from '../../scripts/bench/stages/trace.js'
import { measureTwoBuilds } from '../../scripts/bench/two-builds.js'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { NO_REDIS } from '../guards/database-server.js'

const TIMES = { warmUpMs: 0, measuredMs: 3_000 }
/** A slow machine may finish no cycle in this time. */
const BRIEFLY = { warmUpMs: 0, measuredMs: 500 }
const ONE_ROUND = { ...BRIEFLY, sessions: [100], rounds: 1, onProgress: () => undefined }

for (const [what, workload] of Object.entries({
  'on a stream': { ...WORKLOADS['16']!, clients: 2 },
  'of a unary call': WORKLOADS['unary-1']!,
  'of a short session': { ...WORKLOADS.churn!, workers: 2 },
  'among held locks': { ...WORKLOADS['16']!, held: 100 },
}))
  test(`the trace of the benchmark finds an acquire ${what} at every stage, in order`, async () => {
    const { acquires, stages, measurement } = await traceStages(workload, { ...TIMES, measuredMs: 2_000 })
    assert.ok(acquires > 0)
    assert.equal(measurement.failed, 0)
    for (const { stage, p50Us } of stages.slice(0, STAGES.length))
      assert.ok(p50Us >= 0, `${stage}: ${p50Us} µs`)
  })

test('the trace assigns the CPU of each process to its parts', { skip: whyNoPerf() }, async () => {
  const trace = await traceStages(WORKLOADS['16']!, TIMES)
  assert.deepEqual(
    trace.cpu.map((parts) => ['client library', 'state machine', 'disk'].map((part) => part in parts)),
    [[true, false, false], ...Array(3).fill([false, true, true])],
  )
  assert.match(traceReport([trace]), /follower has synced +\| [\d.]+ \/ .*state machine +\| [\d.]+ \/ /s)
})

test('the comparison runs each workload on the services that can run it', { skip: NO_REDIS }, async () => {
  const chosen = { services: ['lockkeeper', 'redis'], workloads: ['16', 'semaphore'] }
  const rows = await compare({ ...chosen, ...ONE_ROUND, ...TIMES })
  assert.deepEqual(
    rows.map(({ workload, service, rounds }) => [workload.cycle, service, rounds[0]?.failed]),
    [
      ['own', 'lockkeeper', 0],
      ['own', 'redis', 0],
      ['semaphore', 'lockkeeper', 0],
    ],
  )
  assert.ok(rows[0]!.rounds[0]!.followerCpu > 0)
  assert.match(comparisonReport(rows), /\| redis +\| [\d,.]+ +\| \S+ +\| \d+\.\d\d /)
  assert.match(comparisonChart(rows), /^<svg.*16 workers: cycles\/s/s)
})

test('the comparison reports handovers, churn, unary calls, sessions and a failover', async () => {
  const workloads = ['hot', 'churn', 'bare-churn', 'unary-1', 'idle', 'sessions', 'failover']
  const rows = await compare({ ...ONE_ROUND, services: ['lockkeeper', 'grpc-js'], workloads })
  assert.deepEqual(
    rows.map(({ failure, rounds }) => [failure, rounds[0]?.failed, rounds[0]?.liveSessions]),
    [0, 0, 0, 0, 0, 50, 100, 0].map((live) => [undefined, 0, live]),
  )
  assert.match(
    comparisonReport(rows),
    /grpc-js.*next holder.*100 sessions.*leader killed.*Capacity of lockkeeper/s,
  )
})

test('cycles that fail, are slow or never run count against a fixed rate', () => {
  const usage = Array(2).fill({ cpuMs: 0, memoryMiB: 0 })
  const cycles: CycleTimes[] = [
    [-1_000, 1, 2],
    [0, Number.NaN, 5],
    [1_000, 1_100, 1_200],
    [2_000, 2_001, 2_002],
  ]
  const workload = { ...WORKLOADS.hot!, rate: 1, idleSessions: 1 }
  const figures = summarize({ cycles, liveSessions: 1, before: usage, after: usage }, workload, 4_000)
  assert.deepEqual(figures.windows, [
    { failed: 1, late: 1 },
    { failed: 0, late: 1 },
  ])
  assert.equal(figures.lossPercent, 50)
  assert.equal(figures.handoverP50Ms, 901)
  assert.equal(figures.outageMs, 1_999)
  assert.equal(isSustained(workload, figures), false)
})

test('each client of the benchmark has its own TCP connection', async () => {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  await withKeepers(cluster.addresses, 20, async () => {
    const metrics = await (await fetch(`http://${cluster.adminAddresses[0]}/metrics`)).text()
    const connections = Number(/^lockkeeper_port_connections\{.*client.*\} (\d+)/m.exec(metrics)?.[1])
    assert.ok(connections >= 20, `${connections} connections`)
  })
})

test('a full load reports elections and the longest turn of each node', async () => {
  const { loads, nodes } = await measureFullLoad({
    ...BRIEFLY,
    workers: 4,
    connections: 1,
    nodes: 1,
    stalls: true,
  })
  assert.ok('elections' in loads[0]!)
  assert.equal(loads[0].failed, 0)
  assert.ok(nodes![0]!.longestTurnMs >= 0)
  assert.equal('longestRanMs' in nodes![0]!, !whyNoPerf())
})

test('the samples of a turn show how much of it the thread has run', () => {
  const stalls = [
    { atMs: 100, ms: 90, ownMs: 90 },
    { atMs: 200, ms: 30, ownMs: 10 },
  ]
  const samplesMs = [50, 101, 189, 195, 202, 204, 206, 208, 210, 240]
  assert.deepEqual(sampledTurns(stalls, samplesMs), { ofWhichRanMs: 4, longestRanMs: 10 })
})

test('a run with many locks reports their memory, a restart and a catch-up', async () => {
  const { loads, summary } = await measureLargeState({
    ...BRIEFLY,
    workers: 4,
    connections: 1,
    nodes: 3,
    held: 5_000,
  })
  assert.deepEqual(
    loads.map(({ held, failed }) => [held, failed]),
    [
      [1_000, 0],
      [5_000, 0],
    ],
  )
  const { bytesPerLock, restartMs, catchUpMs } = summary[0]!
  assert.ok([bytesPerLock, restartMs, catchUpMs].every(Number.isFinite), JSON.stringify(summary))
})

test('two builds are compared in pairs of slices', async () => {
  const { builds } = await measureTwoBuilds({ workers: 4, warmUpMs: 500, measuredMs: 2_000 }, '.')
  const { pairs, medianRatio } = builds[0]!
  assert.equal(pairs, 5)
  assert.ok(medianRatio! > 0, `${medianRatio}`)
})
