import { existsSync } from 'node:fs'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { gatewayOf } from '../node-watch.js'
import { clientOf, localClusterOf } from '../other-build.js'
import type { CalledFunction } from './call-counter.js'
import type { ProbedWork } from './probe.js'
import { traceSystemCalls } from './system-calls.js'

const PROBE = new URL('./probe.js', import.meta.url).href
const CYCLES = { warmUp: 100, counted: 1_000, traced: 100 } as const
/** A function is part of a cycle if it runs at least in every second one. The others belong to timers. */
const CALLS_MIN = 0.5

/** Each figure is that of one cycle. */
interface ProcessWork extends ProbedWork {
  readonly name: string
  readonly systemCalls: number | undefined
}

/** Counts the work of one worker's cycles in each process. It shows gains that are too small to be timed. */
export async function measureCalls(checkout: string): Promise<ProcessWork[]> {
  const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-calls-'))
  await using _ = { [Symbol.asyncDispose]: () => rm(directory, { recursive: true }) }
  process.env.PROBE_DIRECTORY = directory
  await import(PROBE)
  await using cluster = await (await localClusterOf(checkout)).create({})
  // A bundle would not show the folder of a function.
  const env = { NODE_OPTIONS: `--conditions=lockkeeper-modules --import ${PROBE}` }
  await Promise.all(cluster.nodes.map((node) => node.start(env)))
  const leader = await cluster.settled()
  await using keeper = await (await clientOf(checkout)).connect(cluster.clientAddresses[leader.id - 1]!)
  const run = async (cycles: number): Promise<void> => {
    for (let cycle = 0; cycle < cycles; cycle++) await (await keeper.lock('a')).release()
  }
  const processes = {
    client: process.pid,
    gateway: gatewayOf(leader)!,
    leader: leader.pid!,
    follower: cluster.others(leader.id)[0]!.pid!,
  }
  const pids = Object.values(processes)
  await run(CYCLES.warmUp)
  await Promise.all(pids.map((pid) => takeWork(directory, pid)))
  await run(CYCLES.counted)
  const works = await Promise.all(pids.map((pid) => takeWork(directory, pid)))
  // This process is traced last: its count would include the tracers that it starts.
  const traces = await Promise.all(pids.slice(1).map(traceSystemCalls))
  traces.unshift(await traceSystemCalls(process.pid))
  await run(CYCLES.traced)
  const systemCalls = await Promise.all(traces.map((stop) => stop()))
  return Object.keys(processes).map((name, k) => ({
    name,
    functions: perCycle(works[k]!.functions),
    turns: works[k]!.turns / CYCLES.counted,
    systemCalls: systemCalls[k] && systemCalls[k] / CYCLES.traced,
  }))
}

/** Returns a table with a column for each process. */
export function callsTable(works: readonly ProcessWork[]): Record<string, object> {
  const row = (figureOf: (work: ProcessWork) => number | string): object =>
    Object.fromEntries(works.map((work) => [work.name, figureOf(work)]))
  const callsIn = (folder: string): object =>
    row(({ functions }) => totalOf(functions.filter((called) => called.folder === folder)))
  const folders = new Set(works.flatMap(({ functions }) => functions.map(({ folder }) => folder)))
  return {
    'calls per cycle': row(({ functions }) => totalOf(functions)),
    ...Object.fromEntries([...folders].sort().map((folder) => [`  in ${folder}`, callsIn(folder)])),
    'distinct functions': row(({ functions }) => functions.length),
    'turns of the event loop': row(({ turns }) => Number(turns.toFixed(1))),
    'system calls': row(({ systemCalls }) => (systemCalls ? Math.round(systemCalls) : 'needs strace')),
  }
}

async function takeWork(directory: string, pid: number): Promise<ProbedWork> {
  const file = join(directory, String(pid))
  await rm(file, { force: true })
  process.kill(pid, 'SIGUSR2')
  // Signal 0 throws if the process has ended.
  while (!existsSync(file) && process.kill(pid, 0)) await sleep(10)
  return JSON.parse(await readFile(file, 'utf8'))
}

function perCycle(functions: readonly CalledFunction[]): CalledFunction[] {
  return functions
    .map((called) => ({ ...called, calls: called.calls / CYCLES.counted }))
    .filter(({ calls, folder }) => calls >= CALLS_MIN && folder !== 'scripts')
    .sort((a, b) => b.calls - a.calls)
}

function totalOf(functions: readonly CalledFunction[]): number {
  return Math.round(functions.reduce((sum, { calls }) => sum + calls, 0))
}
