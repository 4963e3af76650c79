import { isSustained, type Measurement } from './figures.js'
import { type BenchTimes, measure } from './measure.js'
import type { Deployment, LockService } from './system.js'
import { lockkeeperGo, lockkeeperPython, redisPy, redisPyEveryMs } from './systems/client-libraries.js'
import { etcd, lockkeeperEtcd } from './systems/etcd.js'
import { grpcJs } from './systems/grpc-js.js'
import { lockkeeper, lockkeeperRedis, lockkeeperTls } from './systems/lockkeeper.js'
import { postgres } from './systems/postgres.js'
import { redis } from './systems/redis.js'
import { zookeeper } from './systems/zookeeper.js'
import { stepsOf, WORKLOADS, type Workload } from './workloads.js'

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
  'grpc-js': grpcJs,
}

export interface ComparisonOptions extends BenchTimes {
  /** Keys of `SERVICES`, and of `WORKLOADS`. */
  readonly services: readonly string[]
  readonly workloads: readonly string[]
  /** Numbers of idle sessions, for a workload with steps. */
  readonly sessions: readonly number[]
  readonly rounds: number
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
    for (let round = 1; round <= options.rounds; round++) {
      const overloaded = new Set<string>()
      for (const row of rows) {
        const { workload, service } = row
        if (row.failure !== undefined || (workload.hasSteps && overloaded.has(service))) continue
        options.onProgress(`round ${round}: ${service}, ${workload.title}`)
        await addRound(row, running, options)
        if (row.failure !== undefined) options.onProgress(row.failure)
        if (workload.hasSteps && !isWithinCapacity(row)) overloaded.add(service)
      }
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

/** Starts the service unless it is running, and stops it if the run leaves it in another state. */
async function addRound(
  row: ComparisonRow,
  running: Map<string, Deployment>,
  { warmUpMs, measuredMs }: BenchTimes,
): Promise<void> {
  const { workload, service } = row
  const { warmUps = 1 } = SERVICES[service]!
  try {
    if (!running.has(service)) {
      const deployment = await start(service)
      running.set(service, deployment)
      const driver = deployment.warmUpDriver ?? deployment.driver
      const busy = WORKLOADS[workload.cycle === 'unary' ? 'unary-64' : '256']!
      await measure({ ...deployment, driver }, busy, { warmUpMs: warmUps * warmUpMs, measuredMs: 0 })
    }
    row.rounds.push(await measure(running.get(service)!, workload, { warmUpMs, measuredMs }))
  } catch (error) {
    // One run must not cost the results of all others.
    row.failure = (error as Error).message
  }
  if (row.failure !== undefined || workload.killsLeader || workload.hasSteps) {
    await running.get(service)?.[Symbol.asyncDispose]()
    running.delete(service)
  }
}

function canRun(service: LockService, { cycle, idleSessions = 0, killsLeader }: Workload): boolean {
  const { cycles, isReplicated, idleSessionsMax = Number.POSITIVE_INFINITY } = service
  return (
    cycles.includes(cycle) &&
    (isReplicated ? idleSessions <= idleSessionsMax : !(idleSessions || killsLeader))
  )
}

async function start(name: string): Promise<Deployment> {
  const service = SERVICES[name]!
  try {
    return await service.start()
  } catch (cause) {
    if (service.packages.length === 0) throw cause
    const remedy = `install ${service.packages.join(', ')}, and add their programs to PATH`
    throw new Error(`can't start ${name} (${(cause as Error).message}): ${remedy}`, { cause })
  }
}
