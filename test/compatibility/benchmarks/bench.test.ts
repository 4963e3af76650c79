// runner: full-only

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { measureCommandStart } from '../../../scripts/measure/bench/command-start.js'
import { FENCE_WAYS, measureFences } from '../../../scripts/measure/bench/fences.js'
import { measureFullLoad } from '../../../scripts/measure/bench/full-load.js'
import { INTERFACES } from '../../../scripts/measure/bench/interfaces/interfaces.js'
import { measureInterfaces } from '../../../scripts/measure/bench/interfaces/measure.js'
import { interfacesReport } from '../../../scripts/measure/bench/interfaces/report.js'
import { measureLargeState } from '../../../scripts/measure/bench/large-state.js'
import { withKeepers } from '../../../scripts/measure/bench/load.js'
import { INTERFACE_TABLES } from '../../../scripts/measure/bench/pages/interface-tables.js'
import { sweepChart } from '../../../scripts/measure/bench/peers/chart.js'
import { compare, isWithinCapacity, SERVICES } from '../../../scripts/measure/bench/peers/compare.js'
import { Contestant } from '../../../scripts/measure/bench/peers/contestant.js'
import { type CycleTimes, isSustained, summarize } from '../../../scripts/measure/bench/peers/figures.js'
import { RunningDriver } from '../../../scripts/measure/bench/peers/measure.js'
import { comparisonReport, median } from '../../../scripts/measure/bench/peers/report.js'
import { segmentShareBytes } from '../../../scripts/measure/bench/peers/segment-writes.js'
import { WORKLOADS } from '../../../scripts/measure/bench/peers/workloads.js'
import { measureSchedules } from '../../../scripts/measure/bench/schedules.js'
import { measureTwoBuilds } from '../../../scripts/measure/bench/two-builds.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { socketsTo } from '../../chaos/processes.js'
import { fullTest } from '../../support/full-run.js'
import { NO_POSTGRES, NO_REDIS } from '../guards/database-server.js'
import { NO_PEERS } from './peers.js'

const TIMES = { warmUpMs: 0, measuredMs: 3_000 }
/** A slow machine may finish no cycle in this time. */
const BRIEFLY = { warmUpMs: 0, measuredMs: 500 }
const ONE_ROUND = {
  ...BRIEFLY,
  sessions: [100],
  rates: [],
  rounds: 1,
  warmUpCycles: 0,
  onProgress: () => undefined,
}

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
  assert.throws(() => sweepChart(rows), /no service has run the sweep/)
})

fullTest('aged nodes have 3,000 cycles in a round', async () => {
  const workload = { ...WORKLOADS.aged!, agedBy: 100 }
  const contestant = new Contestant('lockkeeper', SERVICES.lockkeeper!, ONE_ROUND)
  try {
    await contestant.prepare(workload)
    const round = await contestant.runRound(workload)
    assert.equal(workload.rate! * workload.measuredMsMin!, 3_000 * 1_000)
    assert.ok(round.cyclesPerSecond > 0 && round.leaderMiB > 0)
    assert.match(comparisonReport([{ workload, service: 'lockkeeper', rounds: [round] }]), /p99 range/)
  } finally {
    await contestant.stop()
  }
})

test('each feature has a rate through each interface that offers it', { skip: NO_PEERS }, async () => {
  const times = {
    firstWarmUpMs: 0,
    warmUpMs: 0,
    measuredMs: 100,
    rounds: 1,
    commandRuns: 1,
    scheduleMs: 2_000,
  }
  const interfaces = await measureInterfaces(times, () => undefined)
  assert.deepEqual(interfaces.failures, [])
  for (const [name, { features }] of Object.entries(INTERFACES)) {
    const rows = interfaces.rows.filter(({ service, rounds }) => service === name && rounds.length === 1)
    const cycles = rows.map(({ workload }) => workload.cycle).filter((cycle) => cycle !== 'schedule')
    assert.deepEqual([...new Set(cycles)], features, name)
  }
  assert.match(interfacesReport(interfaces), /rate of etcd 3.*rate of ZooKeeper 3.*time of etcdctl/s)
  const table = INTERFACE_TABLES.interfaces!({ interfaces })
  assert.match(table, /^\| TypeScript +\| [\d,.]+ \/ [\d,.]+ /m)
  const [head, , ...lines] = table.split('\n').map((line) => line.split('|').map((cell) => cell.trim()))
  const namesWith = (column: string, figure = /./) =>
    lines.filter((cells) => figure.test(cells[head!.indexOf(column)]!)).map((cells) => cells[1]!)
  const libraries = ['TypeScript', 'Python, threads', 'Python, asyncio', 'Go', 'Java']
  assert.deepEqual(namesWith('list').slice(0, libraries.length), libraries)
  assert.deepEqual(namesWith('schedule, ms', /^[\d,]+$/), libraries)
  for (const column of ['election', 'watch']) assert.match(namesWith(column).at(-1)!, /^etcd 3\S+ itself$/)
})

test('an idle round counts the zeros and the packed copy of the blocks that it has used', () => {
  const segment = (...recordBytes: number[]) => {
    const content = Buffer.alloc(4 * 4_096)
    for (const [k, bytes] of recordBytes.entries()) content.fill(1, k * 4_096, k * 4_096 + bytes)
    return content
  }
  const before = new Map([['1', segment(50)]])
  assert.equal(segmentShareBytes(before, new Map([['1', segment(50, 60, 70)]])), 2 * 4_096 + 130)
  assert.equal(segmentShareBytes(before, new Map([...before, ['2', segment()]])), Number.NaN)
  assert.equal(segmentShareBytes(before, new Map([['1', Buffer.alloc(50, 1)]])), Number.NaN)
})

test('the sweep takes the pinned services to the first rate that overloads them', {
  skip: NO_PEERS,
}, async () => {
  const services = ['lockkeeper', 'etcd', 'zookeeper', 'zookeeper-async']
  const rates = [50, 1_000_000, 2_000_000]
  // On a busy machine, the first cycles of a cold JVM take long enough to count as lost.
  const rows = await compare({ ...ONE_ROUND, services, workloads: ['sweep'], rates, warmUpCycles: 1 })
  assert.deepEqual(
    rows.map(({ service, failure, rounds }) => [service, failure, Number.isFinite(rounds[0]?.p99Ms)]),
    [true, false].flatMap((isSustained) => services.map((service) => [service, undefined, isSustained])),
  )
  for (const { service, rounds } of rows.slice(0, services.length))
    assert.ok(rounds[0]!.latenessP50Ms > 0, `${service} reports no lateness`)
  assert.match(comparisonReport(rows), /Capacity of zookeeper.*: 50 cycles\/s/)
  assert.match(sweepChart(rows), /^<svg.*Lockkeeper \d.*etcd 3\.7\..*ZooKeeper 3\.10\./s)
})

// ZooKeeper's sessions cannot share a connection.
for (const service of ['lockkeeper', 'etcd'])
  test(`each independent session of ${service} has its own connection`, { skip: NO_PEERS }, async () => {
    await using deployment = await SERVICES[service]!.start((address) => address)
    const servers = await deployment.servers()
    const workload = { ...WORKLOADS['idle-independent']!, spreadMs: 500 }
    await using driver = new RunningDriver(deployment.driver, servers, workload)
    assert.equal((await driver.measure(workload, BRIEFLY)).liveSessions, 50)
    const sockets = servers.flatMap(({ address }) => socketsTo(Number(address.split(':')[1])))
    assert.ok(sockets.length >= 50, `${sockets.length} connections`)
  })

test('new nodes are compared with those of another build, and with queued releases', async () => {
  const chosen = { services: ['lockkeeper-queued'], against: '.', workloads: ['1-new'] }
  const rows = await compare({ ...ONE_ROUND, ...TIMES, ...chosen })
  assert.deepEqual(
    rows.map(({ service, rounds }) => [service, rounds[0]?.failed, rounds[0]!.firstP50Ms > 0]),
    [
      ['lockkeeper-queued', 0, true],
      ['.', 0, true],
    ],
  )
})

test('the comparison reports handovers, churn, sessions and a failover', async () => {
  const workloads = ['hot', 'churn', 'idle', 'sessions', 'failover']
  const rows = await compare({ ...ONE_ROUND, services: ['lockkeeper'], workloads })
  assert.deepEqual(
    rows.map(({ failure, rounds }) => [failure, rounds[0]?.failed, rounds[0]?.liveSessions]),
    [0, 0, 50, 100, 0].map((live) => [undefined, 0, live]),
  )
  assert.match(comparisonReport(rows), /next holder.*100 sessions.*leader killed.*Capacity of lockkeeper/s)
})

test('a driver is warmed up until it has had its cycles and has stopped getting faster', async () => {
  const script =
    'for n in 2 2 4 8 8 7; do read l || exit; echo begin; echo end 0; read l; yes 1 2 3 | head -$n; echo done; done'
  const servers = [{ address: '', pid: process.pid }]
  await using driver = new RunningDriver(['sh', '-c', script], servers, WORKLOADS['1']!)
  const measure = () => driver.measure(driver.workload, { warmUpMs: 0, measuredMs: 1_000 })
  await driver.warmUp(5)
  assert.equal((await measure()).cyclesPerSecond, 7)
  await assert.rejects(measure(), /the driver ended/)
})

test('cycles that fail, are slow or never run count against a fixed rate', () => {
  const usage = Array(2).fill({ cpuMs: 0, memoryMiB: 0 })
  const cycles: CycleTimes[] = [
    [-1_000, 1, 2, 0],
    [0, Number.NaN, 5, 0],
    [1_000, 1_100, 1_200, 0],
    [2_000, 2_001, 2_002, 0],
  ]
  const workload = { ...WORKLOADS.hot!, rate: 1, idleSessions: 1 }
  const figures = summarize(
    { cycles, liveSessions: 1, before: usage, after: usage, writtenBytes: 4e6 },
    workload,
    4_000,
  )
  assert.deepEqual(figures.windows, [
    { failed: 1, late: 1, p99Ms: Number.POSITIVE_INFINITY },
    { failed: 0, late: 1, p99Ms: Number.POSITIVE_INFINITY },
  ])
  assert.deepEqual([figures.p50Ms, figures.p99Ms], [200, Number.POSITIVE_INFINITY])
  assert.equal(figures.gigabytesPerDay, 86.4)
  assert.equal(figures.lossPercent, 50)
  assert.equal(figures.handoverP50Ms, 901)
  assert.equal(figures.outageMs, 1_999)
  assert.equal(isSustained(workload, figures), false)
})

test("a time leaves out the slack of the driver's timer, but not the delay of a driver that cannot keep up", () => {
  const usage = (cpuMs: number) => Array(4).fill({ cpuMs, memoryMiB: 0, residentMiB: 0 })
  const run = { liveSessions: 0, before: usage(0), after: usage(10), writtenBytes: 0 }
  const rounds = [0, 1.5, 40].map((lateMs) =>
    summarize({ ...run, cycles: [[0, 45, 50, lateMs]] }, { ...WORKLOADS.sweep!, rate: 1 }, 1_000),
  )
  assert.deepEqual(
    rounds.map(({ p50Ms, latenessP50Ms }) => [p50Ms, latenessP50Ms]),
    [
      [50, Number.NaN],
      [48.5, 1.5],
      [48, 40],
    ],
  )
  assert.match(
    comparisonReport([{ workload: { ...WORKLOADS.sweep!, rate: 1 }, service: '', rounds: rounds.slice(2) }]),
    /lateness.*client %.*\| 40 \/ 40 .*\| 25 /s,
  )
})

test('the median of an even number of rounds lies between the two in the middle', () => {
  const rounds = [[3, 1, 2], [1.5, 1], [4, Number.NaN, 2], [1, Number.POSITIVE_INFINITY], []]
  assert.deepEqual(rounds.map(median), [2, 1.25, 3, Number.POSITIVE_INFINITY, Number.NaN])
})

test('a capacity allows one slow round of three, but no lost session', () => {
  const good = { liveSessions: 50, lossPercent: 0 }
  const passesWith = (third: object) =>
    isWithinCapacity({
      workload: WORKLOADS.idle!,
      service: '',
      rounds: [good, good, { ...good, ...third }] as never,
    })
  assert.deepEqual([{ lossPercent: 9 }, { liveSessions: 49 }].map(passesWith), [true, false])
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

test('the start of a command is compared with another build, unless that fails', async () => {
  const commands = (await measureCommandStart(1, '.')).map(({ command }) => command)
  assert.deepEqual(commands.slice(0, 3), ['lockkeeper lock a -- true', '.', 'node /dev/null'])
  await assert.rejects(measureCommandStart(1, 'missing'), /Cannot find module/)
})

test('schedules that are due at once all run, and no holder loses its lock', async () => {
  const { singleRun, dueAtOnce } = await measureSchedules({ schedules: 50, nodes: 1, measuredMs: 1_000 })
  assert.ok(singleRun[0]!.medianMs >= 0)
  assert.deepEqual([dueAtOnce[0]!.runs, dueAtOnce[0]!.lostLocks], [50, 0])
})

test('two builds are compared in pairs of slices', async () => {
  const { builds } = await measureTwoBuilds({ workers: 4, warmUpMs: 500, measuredMs: 2_000 }, '.')
  const { pairs, medianRatio } = builds[0]!
  assert.equal(pairs, 5)
  assert.ok(medianRatio! > 0, `${medianRatio}`)
})

test('the meter finds the work of a cycle in the processes that do it', () => {
  const output = execFileSync(process.execPath, ['dist/scripts/measure/bench/main.js', '--calls'], {
    encoding: 'utf8',
  })
  const isCalled = (row: string) =>
    new RegExp(`${row} .*`)
      .exec(output)![0]
      .match(/[\d.]+/g)!
      .map((count) => Number(count) > 0)
  assert.deepEqual(isCalled('in client'), [true, false, false, false])
  assert.deepEqual(isCalled('in gateway'), [false, true, false, false])
  assert.deepEqual(isCalled('in machine'), [false, false, true, true])
  assert.deepEqual(isCalled('turns of the event loop'), [true, true, true, true])
})

test('each way of fencing a transaction has a rate with 1 and 32 workers', {
  skip: NO_POSTGRES,
}, async () => {
  const { loads } = await measureFences({ rounds: 1, measuredMs: 1_500, warmUpMs: 500 })
  assert.deepEqual(
    loads.map(({ workers }) => workers),
    [1, 32],
  )
  for (const { rounds } of loads) for (const way of FENCE_WAYS) assert.ok(rounds[0]![way] > 0, way)
})
