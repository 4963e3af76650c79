import { type BenchTimes, type Measurement, measure } from './measure.js'
import type { Deployment, LockService } from './system.js'
import { etcd } from './systems/etcd.js'
import { lockkeeper } from './systems/lockkeeper.js'
import { postgres } from './systems/postgres.js'
import { redis } from './systems/redis.js'
import { zookeeper } from './systems/zookeeper.js'
import { WORKLOADS, type Workload } from './workloads.js'

/** To enter another one, write a `LockService` and its driver, and add it here. */
export const SERVICES: Readonly<Record<string, LockService>> = {
  lockkeeper,
  etcd,
  zookeeper,
  redis,
  postgres,
}

export interface ComparisonOptions extends BenchTimes {
  /** Keys of `SERVICES`, and of `WORKLOADS`. */
  readonly services: readonly string[]
  readonly workloads: readonly string[]
  readonly rounds: number
  readonly onProgress: (text: string) => void
}

/** One workload on one service. */
export interface ComparisonRow {
  readonly workload: Workload
  readonly service: string
  readonly rounds: Measurement[]
}

/** The services take turns within each round, so that a slow minute of the machine affects all of them. */
export async function compare(options: ComparisonOptions): Promise<ComparisonRow[]> {
  const rows = options.workloads.flatMap((name) => {
    const workload = WORKLOADS[name]!
    const able = options.services.filter((service) => canRun(SERVICES[service]!, workload))
    return able.map((service): ComparisonRow => ({ workload, service, rounds: [] }))
  })
  // They keep running, because servers with a JIT compiler need more than one warm-up.
  const running = new Map<string, Deployment>()
  try {
    for (const service of options.services) {
      running.set(service, await start(service))
      await measure(running.get(service)!, WORKLOADS['256']!, options)
    }
    for (let round = 1; round <= options.rounds; round++) {
      for (const { workload, service, rounds } of rows) {
        if (rounds.length < round - 1) continue
        options.onProgress(`round ${round}: ${service}, ${workload.title}`)
        await using expendable = workload.killsLeader ? await start(service) : undefined
        try {
          rounds.push(await measure(expendable ?? running.get(service)!, workload, options))
        } catch (error) {
          // Ratios need the first service. A workload that overwhelms another one must not cost all results.
          if (service === options.services[0]) throw error
          options.onProgress(`left out of the results: ${(error as Error).message}`)
        }
      }
    }
    return rows.filter(({ rounds }) => rounds.length === options.rounds)
  } finally {
    for (const deployment of running.values()) await deployment[Symbol.asyncDispose]()
  }
}

function canRun(
  { cycles, isReplicated }: LockService,
  { cycle, idleSessions, killsLeader }: Workload,
): boolean {
  return cycles.includes(cycle) && (isReplicated || !(idleSessions || killsLeader))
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
