import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Command, InvalidArgumentError, Option } from 'commander'
import { callsTable, measureCalls } from './calls/meter.js'
import { COMMAND_RUNS, measureCommandStart } from './command-start.js'
import { countOption, parseCount } from './count-option.js'
import { FENCE_TIMES, measureFences } from './fences.js'
import { measureFullLoad } from './full-load.js'
import { INTERFACE_TIMES, measureInterfaces } from './interfaces/measure.js'
import { interfacesReport } from './interfaces/report.js'
import { LANGUAGE_TIMES, measureLanguages } from './languages.js'
import { measureLargeState } from './large-state.js'
import { THIS_CHECKOUT } from './other-build.js'
import { FENCE_TABLES } from './pages/fence-tables.js'
import { INTERFACE_TABLES } from './pages/interface-tables.js'
import { measurePages } from './pages/measurements.js'
import { LANGUAGE_TABLES, RATIO_TABLES } from './pages/ratio-tables.js'
import { compare, SERVICES } from './peers/compare.js'
import type { BenchTimes } from './peers/measure.js'
import { comparisonReport } from './peers/report.js'
import { WORKLOADS } from './peers/workloads.js'
import { measureRatios, RATIO_TIMES } from './ratios.js'
import { measureSchedules } from './schedules.js'
import { measureTwoBuilds } from './two-builds.js'

interface BenchOptions {
  readonly warmUp: number
  readonly peers?: readonly string[]
  readonly workloads?: readonly string[]
  readonly sessions: readonly number[]
  readonly rates: readonly number[]
  readonly stalls?: boolean
  readonly calls?: boolean
  readonly command?: boolean
  readonly pages?: boolean
  readonly fences?: boolean
  readonly interfaces?: boolean
  readonly languages?: boolean
  readonly ratios?: boolean
  readonly rounds: number
  readonly chart?: string
  readonly workers: number
  readonly connections: number
  readonly seconds: number
  readonly nodes: number
  readonly held?: number
  readonly schedules?: number
  readonly against?: string
  readonly secure?: boolean
  readonly json?: string
}

const LOAD_OPTIONS = ['workers', 'connections', 'seconds', 'nodes', 'held', 'stalls', 'secure', 'peers']
const WARM_UP_MS = 3_000
/** V8 takes this long to optimize the new processes of two builds. */
const LONG_WARM_UP_MS = 15_000
const SESSION_STEPS = [2_000, 10_000, 20_000, 35_000, 100_000]
const RATE_STEPS = [10, 100, 300, 1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 64_000, 128_000]

const program = new Command('npm run bench --')
  .description(
    'Starts a cluster of real processes on this machine, with fsync, and measures how many times per second its clients ' +
      'acquire and release a lock. The nodes and the clients share the processors of this machine.',
  )
  .addOption(countOption('--workers <n>', 'workers, each of which acquires and releases its own lock', 256))
  .addOption(
    countOption(
      '--connections <n>',
      'clients that the workers share, each with a session and a TCP connection',
      1,
    ),
  )
  .addOption(
    countOption('--seconds <n>', `how long to measure, after a warm-up of ${WARM_UP_MS / 1_000} s`, 10),
  )
  .addOption(countOption('--nodes <n>', 'nodes in the cluster', 3))
  .addOption(
    countOption(
      '--held <n>',
      'hold this many locks, and release and acquire them in turn. Shows the speed relative to 1,000 locks, the memory of a lock, ' +
        'the effect of checkpoints, and how long a follower takes to restart and to catch up',
    ).conflicts(['secure', 'stalls', 'workloads']),
  )
  .addOption(
    countOption(
      '--schedules <n>',
      'let this many schedules be due at once. Shows when the last run begins, whether a holder loses its lock, the delay of a single run, ' +
        'and the entries of the log while the schedules wait',
    ).conflicts(['workers', 'connections', 'held', 'secure', 'stalls', 'peers', 'against']),
  )
  .addOption(
    new Option(
      '--calls',
      "count the calls, turns and system calls of one worker's cycle in each process; with --against, those of that build. --json lists each function",
    ).conflicts(LOAD_OPTIONS),
  )
  .addOption(
    new Option(
      '--command',
      'time "lockkeeper lock a -- true"; with --against, also that of the other build',
    ).conflicts([...LOAD_OPTIONS, 'calls']),
  )
  .addOption(
    new Option(
      '--pages',
      'measure and write the tables of the README and the page on performance, and the chart',
    ).conflicts([...LOAD_OPTIONS, 'calls', 'command', 'against']),
  )
  .addOption(
    new Option(
      '--fences',
      'measure a transaction in PostgreSQL without a fence, with the procedure, the guard or an advisory lock, and write that table of the page on performance',
    ).conflicts([...LOAD_OPTIONS, 'calls', 'command', 'against', 'pages']),
  )
  .addOption(
    new Option(
      '--interfaces',
      'time each feature through each interface, compare the slowest paths with their targets, and write those tables of the page on performance',
    ).conflicts([...LOAD_OPTIONS, 'calls', 'command', 'against', 'pages', 'fences']),
  )
  .addOption(
    new Option(
      '--languages',
      "compare the clients for Python, Go and Java with kazoo, aetcd, etcd's client and Curator, and write that table of the page on performance",
    ).conflicts([...LOAD_OPTIONS, 'calls', 'command', 'against', 'pages', 'fences', 'interfaces']),
  )
  .addOption(
    new Option(
      '--ratios',
      'take turns with etcd in short rounds for ten minutes, and write the ratios of the README',
    ).conflicts([
      ...LOAD_OPTIONS,
      'calls',
      'command',
      'against',
      'pages',
      'fences',
      'interfaces',
      'languages',
    ]),
  )
  .option('--stalls', "also show the longest turn of each node's event loop, and count elections")
  .option('--secure', 'with TLS')
  .addOption(
    new Option(
      '--against <checkout>',
      'show the speed relative to the build in this directory, from slices of load that the two take in turn. With --workloads, its nodes enter the comparison',
    )
      .argParser(parseCheckout)
      .conflicts(['connections', 'nodes', 'held', 'stalls']),
  )
  .addOption(
    listOption('--peers <names>', 'compare with other lock services', SERVICES).conflicts([
      'workers',
      'connections',
      'nodes',
      'held',
      'secure',
      'stalls',
    ]),
  )
  .addOption(
    listOption('--workloads <names>', 'of the comparison (all by default)', WORKLOADS).implies({
      peers: [],
    }),
  )
  .addOption(stepsOption('--sessions <counts>', 'sessions', SESSION_STEPS))
  .addOption(stepsOption('--rates <cycles/s>', 'sweep', RATE_STEPS))
  .addOption(
    countOption(
      '--warm-up <cycles>',
      'of the comparison: the least for each service and workload, before the first round',
      10_000,
    ).implies({ peers: [] }),
  )
  .addOption(countOption('--rounds <n>', 'of the comparison', 3).implies({ peers: [] }))
  .addOption(
    new Option(
      '--chart <file>',
      'run the workload "sweep", by default with etcd and ZooKeeper, and draw it as SVG',
    ).implies({
      peers: ['etcd', 'zookeeper'],
      workloads: [],
    }),
  )
  .option('--json <file>', 'also write the figures to this file, as JSON')
  .action(bench)

await program.parseAsync().catch((error: Error) => program.error(`error: ${error.message}`))

function listOption(flags: string, description: string, choices: object): Option {
  const known = Object.keys(choices)
  return new Option(flags, `${description}: ${known.join(',')}`).argParser((text) => {
    const names = [...new Set(text.split(','))]
    if (names.every((name) => known.includes(name))) return names
    throw new InvalidArgumentError(`Choose from ${known.join(',')}.`)
  })
}

function stepsOption(flags: string, workload: string, steps: readonly number[]): Option {
  return new Option(
    flags,
    `steps of the workload "${workload}"; a service stops at the first that overloads it`,
  )
    .default(steps)
    .argParser((text) => text.split(',').map(parseCount))
    .implies({ peers: [], workloads: [workload] })
}

function parseCheckout(directory: string): string {
  if (existsSync(join(directory, 'dist/src'))) return directory
  throw new InvalidArgumentError('It has no build; run "npm ci && npm run build" there.')
}

async function bench(options: BenchOptions): Promise<void> {
  const figures = await measure({ ...options, warmUpMs: WARM_UP_MS, measuredMs: options.seconds * 1_000 })
  if (options.json !== undefined) await writeFile(options.json, `${JSON.stringify(figures, undefined, 2)}\n`)
}

function measure(options: BenchOptions & BenchTimes): Promise<unknown> {
  if (options.pages) return benchPages()
  if (options.fences) return benchFences()
  if (options.interfaces) return benchInterfaces()
  if (options.languages) return benchLanguages()
  if (options.ratios) return benchRatios()
  if (options.command) return benchCommand(options.against)
  if (options.calls) return benchCalls(options.against ?? THIS_CHECKOUT)
  return options.peers ? benchPeers(options, options.peers) : benchAlone(options)
}

async function benchPages(): Promise<unknown> {
  const { writePages } = await import('./pages/write.js')
  const figures = await measurePages()
  writePages(figures)
  return figures
}

async function benchFences(): Promise<unknown> {
  const { writeSections } = await import('./pages/write.js')
  const figures = await measureFences(FENCE_TIMES)
  console.log(FENCE_TABLES.fences!({ fences: figures }))
  writeSections(FENCE_TABLES, { fences: figures })
  return figures
}

async function benchInterfaces(): Promise<unknown> {
  const { writeSections } = await import('./pages/write.js')
  const figures = await measureInterfaces(INTERFACE_TIMES, console.error)
  console.log(interfacesReport(figures))
  if (figures.failures.length > 0) process.exitCode = 1
  else writeSections(INTERFACE_TABLES, { interfaces: figures })
  return figures
}

async function benchLanguages(): Promise<unknown> {
  const { writeSections } = await import('./pages/write.js')
  const languages = await measureLanguages(LANGUAGE_TIMES, console.error)
  console.log(`${comparisonReport(languages.rows)}\n\n${LANGUAGE_TABLES.languages!({ languages })}`)
  writeSections(LANGUAGE_TABLES, { languages })
  return languages
}

async function benchRatios(): Promise<unknown> {
  const { writeSections } = await import('./pages/write.js')
  const ratios = await measureRatios(RATIO_TIMES, console.error)
  console.log(RATIO_TABLES.ratios!({ ratios }))
  writeSections(RATIO_TABLES, { ratios })
  return ratios
}

async function benchCommand(against: string | undefined): Promise<unknown> {
  const times = await measureCommandStart(COMMAND_RUNS, against)
  console.table(times)
  return times
}

async function benchCalls(checkout: string): Promise<unknown> {
  const works = await measureCalls(checkout)
  console.table(callsTable(works))
  return works
}

async function benchPeers(options: BenchOptions & BenchTimes, peers: readonly string[]) {
  const { workloads = Object.keys(WORKLOADS), chart } = options
  // The ratios are those of the first service.
  const services = [...new Set(['lockkeeper', ...peers])]
  const rows = await compare({
    ...options,
    services,
    workloads: chart === undefined ? workloads : [...new Set([...workloads, 'sweep'])],
    warmUpCycles: options.warmUp,
    onProgress: console.error,
  })
  // The library for charts is large, and in other benchmarks this process is the client.
  const { sweepChart } = await import('./peers/chart.js')
  console.log(comparisonReport(rows))
  if (rows.some(({ failure }) => failure !== undefined)) process.exitCode = 1
  else if (chart !== undefined) await writeFile(chart, sweepChart(rows))
  return rows
}

async function benchAlone(options: BenchOptions & BenchTimes) {
  const tables = await measureAlone(options)
  for (const rows of Object.values(tables)) if (rows.length > 0) console.table(rows)
  return tables
}

function measureAlone(options: BenchOptions & BenchTimes) {
  const { against, held, schedules } = options
  if (schedules !== undefined) return measureSchedules({ ...options, schedules })
  if (against !== undefined) return measureTwoBuilds({ ...options, warmUpMs: LONG_WARM_UP_MS }, against)
  return held === undefined ? measureFullLoad(options) : measureLargeState({ ...options, held })
}
