import { Contestant, type ContestantOptions } from './contestant.js'
import { isSustained, type Measurement } from './figures.js'
import type { LockService } from './system.js'
import { lockkeeperPython, redisPy, redisPyEveryMs } from './systems/client-libraries.js'
import { etcd, lockkeeperEtcd } from './systems/etcd.js'
import {
  lockkeeper,
  lockkeeperOf,
  lockkeeperQueued,
  lockkeeperRedis,
  lockkeeperTls,
} from './systems/lockkeeper.js'
import { postgres } from './systems/postgres.js'
import { redis } from './systems/redis.js'
import { zookeeper, zookeeperAsync } from './systems/zookeeper.js'
import { stepsOf, WORKLOADS, type Workload, type WorkloadSteps } from './workloads.js'

/** To enter another one, write a `LockService` and its driver, and add it here. */
export const SERVICES: Readonly<Record<string, LockService>> = {
  lockkeeper,
  'lockkeeper-queued': lockkeeperQueued,
  'lockkeeper-tls': lockkeeperTls,
  'lockkeeper-redis': lockkeeperRedis,
  'lockkeeper-python': lockkeeperPython,
  etcd,
  'lockkeeper-etcd': lockkeeperEtcd,
  zookeeper,
  'zookeeper-async': zookeeperAsync,
  redis,
  'redis-py': redisPy,
  'redis-py-1ms': redisPyEveryMs,
  postgres,
}

export interface ComparisonOptions extends ContestantOptions, WorkloadSteps {
  /** Keys of `SERVICES`, and of `WORKLOADS`. */
  readonly services: readonly string[]
  readonly workloads: readonly string[]
  /** A checkout whose build takes part, too. */
  readonly against?: string
  readonly rounds: number
  readonly onProgress: (text: string) => void
}

/** One workload on one service. */
export interface ComparisonRow {
  readonly workload: Workload
  readonly service: string
  release?: string | undefined
  readonly rounds: Measurement[]
  /** Why the remaining rounds are missing. */
  failure?: string
}

export async function compare(options: ComparisonOptions): Promise<ComparisonRow[]> {
  const { services, workloads, against } = options
  const contestants = services.map((name) => new Contestant(name, SERVICES[name]!, options))
  if (against !== undefined) contestants.push(new Contestant(against, lockkeeperOf(against), options))
  for (const name of services) SERVICES[name]!.install?.()
  const rows: ComparisonRow[] = []
  try {
    for (const name of workloads) {
      if (WORKLOADS[name]!.newNodesAfter !== undefined) for (const each of contestants) await each.stop()
      let remaining = contestants
      for (const workload of stepsOf(WORKLOADS[name]!, options)) {
        const able = remaining.filter((each) => each.canRun(workload))
        const ofStep = await takeTurns(able, workload, options)
        rows.push(...ofStep)
        remaining = able.filter((_, k) => isWithinCapacity(ofStep[k]!))
      }
      for (const each of contestants) await each.stopDriver()
    }
    return rows
  } finally {
    for (const each of contestants) await each.stop()
  }
}

/** Whether the service has kept its sessions in every round of this step, and its rate in most: the machine can stall in one. */
export function isWithinCapacity({ workload, rounds, failure }: ComparisonRow): boolean {
  const hasLostSessions = rounds.some(({ liveSessions }) => liveSessions < (workload.idleSessions ?? 0))
  const sustained = rounds.filter((round) => isSustained(workload, round))
  return failure === undefined && !hasLostSessions && sustained.length > rounds.length / 2
}

/** The services take turns within each round, so that a slow minute of the machine affects all of them. */
async function takeTurns(
  contestants: readonly Contestant[],
  workload: Workload,
  { rounds, onProgress }: ComparisonOptions,
): Promise<ComparisonRow[]> {
  const rows = contestants.map(({ name }): ComparisonRow => ({ workload, service: name, rounds: [] }))
  for (let round = 0; round <= rounds; round++)
    for (const [k, contestant] of contestants.entries()) {
      const row = rows[k]!
      if (row.failure !== undefined) continue
      onProgress(`${round === 0 ? 'warm-up' : `round ${round}`}: ${row.service}, ${workload.title}`)
      try {
        if (round === 0) await contestant.prepare(workload)
        else row.rounds.push(await contestant.runRound(workload))
        row.release = contestant.release
      } catch (error) {
        // One run must not cost the results of all others.
        row.failure = (error as Error).message
        onProgress(row.failure)
        await contestant.stop()
      }
    }
  return rows
}
