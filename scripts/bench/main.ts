import { writeFile } from 'node:fs/promises'
import { Command, InvalidArgumentError, Option } from 'commander'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { checkpointTables, startWatched } from './checkpoints.js'
import { countOption } from './count-option.js'
import { holdLocks } from './held-locks.js'
import { figuresOf, ownLocks, runLoad, withKeepers } from './load.js'
import { compare, SERVICES } from './peers/compare.js'
import { WORKLOADS } from './peers/workloads.js'
import { traceStages } from './stages/trace.js'

interface BenchOptions {
  readonly stages?: boolean
  readonly peers?: readonly string[]
  readonly workloads?: readonly string[]
  readonly rounds: number
  readonly chart?: string
  readonly workers: number
  readonly connections: number
  readonly seconds: number
  readonly nodes: number
  readonly held?: number
  readonly secure?: boolean
  readonly json?: string
}

const WARM_UP_MS = 3_000
/** Per session. The limit of the cluster is slightly higher. */
const CLAIMS_MAX = 125_000

const program = new Command('npm run bench --')
  .description(
    'Starts a cluster of real processes on this machine, with fsync, and measures how many times per second its clients ' +
      'acquire and release a lock. The nodes and the clients share the processors of this machine.',
  )
  .addOption(countOption('--workers <n>', 'workers, each of which acquires and releases its own lock', 256))
  .addOption(countOption('--connections <n>', 'client sessions, which the workers share', 1))
  .addOption(
    countOption('--seconds <n>', `how long to measure, after a warm-up of ${WARM_UP_MS / 1_000} s`, 10),
  )
  .addOption(countOption('--nodes <n>', 'nodes in the cluster', 3))
  .addOption(
    countOption(
      '--held <n>',
      'hold this many locks; each cycle then releases one of them and acquires it again. Also shows how checkpoints affect the nodes',
    ),
  )
  .option('--secure', 'with TLS')
  .addOption(
    new Option('--stages', 'show where the time of an acquire goes').conflicts(['nodes', 'held', 'secure']),
  )
  .addOption(
    listOption('--peers <names>', 'compare with other lock services', SERVICES).conflicts([
      'workers',
      'connections',
      'nodes',
      'held',
      'secure',
      'stages',
    ]),
  )
  .addOption(
    listOption('--workloads <names>', 'of the comparison; all by default', WORKLOADS).implies({ peers: [] }),
  )
  .addOption(countOption('--rounds <n>', 'of the comparison', 3).implies({ peers: [] }))
  .addOption(new Option('--chart <file>', 'draw the comparison, as SVG').implies({ peers: [] }))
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

async function bench(options: BenchOptions): Promise<void> {
  const rows = await benchRows(options)
  if (options.json !== undefined) await writeFile(options.json, `${JSON.stringify(rows, undefined, 2)}\n`)
}

async function benchRows(options: BenchOptions): Promise<readonly object[]> {
  const { peers, stages, held } = options
  if (peers !== undefined) return await benchPeers(options, peers)
  if (stages) return await benchStages(options)
  return [held === undefined ? await benchCycles(options) : await benchCheckpoints(options, held)]
}

async function benchPeers(options: BenchOptions, peers: readonly string[]) {
  const { workloads = Object.keys(WORKLOADS), rounds, seconds, chart } = options
  const services = [...new Set(['lockkeeper', ...peers])]
  const times = { warmUpMs: WARM_UP_MS, measuredMs: seconds * 1_000 }
  const rows = await compare({ services, workloads, rounds, ...times, onProgress: console.error })
  // The library for charts is large, and in other benchmarks this process is the client.
  const { comparisonChart, comparisonTable, LEGEND } = await import('./peers/report.js')
  console.log(`${comparisonTable(rows)}\n\n${LEGEND}`)
  if (chart !== undefined) await writeFile(chart, comparisonChart(rows))
  return rows
}

async function benchStages({ workers, connections, seconds }: BenchOptions) {
  const rows = await traceStages({ workers, warmUpMs: WARM_UP_MS, measuredMs: seconds * 1_000 }, connections)
  console.table(rows)
  return rows
}

async function benchCycles({ workers, connections, seconds, nodes, secure: isSecure = false }: BenchOptions) {
  await using cluster = await LocalCluster.start({ nodes, isSecure })
  process.env.LOCKKEEPER_TLS = cluster.tls
  const load = { workers, warmUpMs: WARM_UP_MS, measuredMs: seconds * 1_000 }
  const done = await withKeepers(cluster.addresses, connections, (keepers) =>
    runLoad(load, ownLocks(keepers)),
  )
  const row = { workers, connections, nodes, isSecure, ...figuresOf(done, load) }
  console.table([row])
  return row
}

async function benchCheckpoints({ workers, connections, seconds, nodes }: BenchOptions, held: number) {
  await using cluster = await LocalCluster.create({ nodes, logLevel: 'debug' })
  await startWatched(cluster)
  const load = { workers, warmUpMs: WARM_UP_MS, measuredMs: seconds * 1_000 }
  const sessions = Math.max(connections, Math.ceil(held / CLAIMS_MAX))
  return await withKeepers(cluster.addresses, sessions, async (keepers) => {
    const cycle = await holdLocks(keepers, held)
    const done = await runLoad(load, () => cycle)
    const tables = await checkpointTables(cluster, done)
    const row = { held, workers, connections: sessions, nodes, ...figuresOf(done, load), ...tables.cycles }
    console.table([row])
    console.table(tables.nodes)
    return { ...row, nodes: tables.nodes }
  })
}
