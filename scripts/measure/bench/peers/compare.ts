import { startAtDistance } from './distance.js'
import { isSustained, type Measurement } from './figures.js'
import { type BenchTimes, RunningDriver } from './measure.js'
import type { Deployment, LockService } from './system.js'
import { lockkeeperGo, lockkeeperPython, redisPy, redisPyEveryMs } from './systems/client-libraries.js'
import { etcd, lockkeeperEtcd } from './systems/etcd.js'
import { lockkeeper, lockkeeperRedis, lockkeeperTls } from './systems/lockkeeper.js'
import { postgres } from './systems/postgres.js'
import { redis } from './systems/redis.js'
import { zookeeper } from './systems/zookeeper.js'
import { stepsOf, WORKLOADS, type Workload } from './workloads.js'

/** New servers get this many times the cycles of a warm-up, from many workers: their JIT compilers take long. */
const SERVER_WARM_UPS = 10
const SERVER_WARM_UP_ROUND = { warmUpMs: 0, measuredMs: 1_000 } as const
/** The workers of a warm driver need only this long to reach their speed. */
const RUN_UP_MS = 100

/** To enter another one, write a `LockService` and its driver, and add it here. */
export const SERVICES: Readonly<Record<string, LockService>> = {
  lockkeeper,
  'lockkeeper-tls': lockkeeperTls,
  'lockkeeper-redis': lockkeeperRedis,
  'lockkeeper-go': lockkeeperGo,
  'lockkeeper-python': lockkeeperPython,
  etcd,
  'lockkeeper-etcd': lockkeeperEtcd,
  zookeeper,
  redis,
  'redis-py': redisPy,
  'redis-py-1ms': redisPyEveryMs,
  postgres,
}

export interface ComparisonOptions extends BenchTimes {
  /** Keys of `SERVICES`, and of `WORKLOADS`. */
  readonly services: readonly string[]
  readonly workloads: readonly string[]
  /** Numbers of idle sessions, for a workload with steps. */
  readonly sessions: readonly number[]
  readonly rounds: number
  /** Every service and its client run at least this many cycles of a workload before its first round. */
  readonly warmUpCycles: number
  readonly onProgress: (text: string) => void
}

/** One workload on one service. */
export interface ComparisonRow {
  readonly workload: Workload
  readonly service: string
  readonly rounds: Measurement[]
  /** Why the remaining rounds are missing. */
  failure?: string
}

/** The services take turns within each round, so that a slow minute of the machine affects all of them. */
export async function compare(options: ComparisonOptions): Promise<ComparisonRow[]> {
  const workloads = options.workloads.flatMap((name) => stepsOf(WORKLOADS[name]!, options.sessions))
  const rows = workloads.flatMap((workload) => {
    const able = options.services.filter((service) => canRun(SERVICES[service]!, workload))
    return able.map((service): ComparisonRow => ({ workload, service, rounds: [] }))
  })
  // They keep running, because servers with a JIT compiler take long to warm up.
  const running = new Map<string, Deployment>()
  try {
    const overloaded = new Set<string>()
    for (const workload of workloads) {
      const own = rows.filter(
        (row) => row.workload === workload && !(workload.hasSteps && overloaded.has(row.service)),
      )
      await addRounds(own, running, options)
      for (const row of own) if (workload.hasSteps && !isWithinCapacity(row)) overloaded.add(row.service)
    }
    return rows.filter(({ rounds, failure }) => rounds.length > 0 || failure !== undefined)
  } finally {
    for (const deployment of running.values()) await deployment[Symbol.asyncDispose]()
  }
}

/** Whether the service has sustained the idle sessions of this step in every round. */
export function isWithinCapacity({ workload, rounds, failure }: ComparisonRow): boolean {
  return failure === undefined && rounds.every((round) => isSustained(workload, round))
}

/** Measures one workload. A service is stopped if a round leaves it in another state. */
async function addRounds(
  rows: readonly ComparisonRow[],
  running: Map<string, Deployment>,
  options: ComparisonOptions,
): Promise<void> {
  const drivers = new Map<ComparisonRow, RunningDriver>()
  // Round 0 only warms up, so that the first measurements are as close in time as the later ones.
  for (let round = 0; round <= options.rounds; round++)
    for (const row of rows.filter(({ failure }) => failure === undefined)) {
      const { workload, service } = row
      const isUsedUp = workload.killsLeader || workload.hasSteps
      if (round === 0 && isUsedUp) continue
      options.onProgress(`${round === 0 ? 'warm-up' : `round ${round}`}: ${service}, ${workload.title}`)
      await addRound(row, round, drivers, running, options)
      if (!isUsedUp && row.failure === undefined) continue
      await stop(drivers, row)
      await stop(running, deploymentKey(row))
    }
  for (const row of rows) await stop(drivers, row)
}

async function addRound(
  row: ComparisonRow,
  round: number,
  drivers: Map<ComparisonRow, RunningDriver>,
  running: Map<string, Deployment>,
  options: ComparisonOptions,
): Promise<void> {
  const { workload } = row
  // These have a pace of their own, so the same time gives every service the same number of cycles.
  const isPaced = workload.rate !== undefined || workload.cycle === 'handover'
  try {
    if (!drivers.has(row)) {
      const deployment = running.get(deploymentKey(row)) ?? (await startWarm(row, running, options))
      const times = { warmUpMs: isPaced ? options.warmUpMs : RUN_UP_MS, measuredMs: options.measuredMs }
      drivers.set(row, new RunningDriver(deployment.driver, await deployment.servers(), workload, times))
    }
    if (round > 0) row.rounds.push(await drivers.get(row)!.measure())
    else if (!isPaced) await drivers.get(row)!.warmUp(options.warmUpCycles)
  } catch (error) {
    // One run must not cost the results of all others.
    row.failure = (error as Error).message
    options.onProgress(row.failure)
  }
}

async function startWarm(
  row: ComparisonRow,
  running: Map<string, Deployment>,
  { warmUpCycles }: ComparisonOptions,
): Promise<Deployment> {
  const deployment = await start(row.service, row.workload.roundTripMs)
  running.set(deploymentKey(row), deployment)
  const program = deployment.warmUpDriver ?? deployment.driver
  await using driver = new RunningDriver(
    program,
    await deployment.servers(),
    WORKLOADS['256']!,
    SERVER_WARM_UP_ROUND,
  )
  await driver.warmUp(SERVER_WARM_UPS * warmUpCycles)
  return deployment
}

function deploymentKey({ service, workload }: ComparisonRow): string {
  return `${service}/${workload.roundTripMs ?? 0}`
}

async function stop<Key>(running: Map<Key, AsyncDisposable>, key: Key): Promise<void> {
  await running.get(key)?.[Symbol.asyncDispose]()
  running.delete(key)
}

function canRun(
  service: LockService,
  { cycle, idleSessions = 0, killsLeader, roundTripMs }: Workload,
): boolean {
  const { cycles, isReplicated, idleSessionsMax = Number.POSITIVE_INFINITY } = service
  return (
    cycles.includes(cycle) &&
    (isReplicated ? idleSessions <= idleSessionsMax : !(idleSessions || killsLeader || roundTripMs))
  )
}

async function start(name: string, roundTripMs: number | undefined): Promise<Deployment> {
  const service = SERVICES[name]!
  try {
    return await (roundTripMs ? startAtDistance(service, roundTripMs) : service.start((address) => address))
  } catch (cause) {
    if (service.packages.length === 0) throw cause
    const remedy = `install ${service.packages.join(', ')}, and add their programs to PATH`
    throw new Error(`can't start ${name} (${(cause as Error).message}): ${remedy}`, { cause })
  }
}
