/** Times each feature through each interface on one cluster. A driver keeps running between its rounds, so that it stays warm. */
import { availableParallelism } from 'node:os'
import { LocalCluster } from '../../../../src/cli/local-cluster/local-cluster.js'
import { version } from '../../../../src/platform/version.js'
import { COMMAND_RUNS, type CommandTime, measureCommandStart } from '../command-start.js'
import { HeldLocks } from '../held-locks.js'
import { withKeepers } from '../load.js'
import type { ComparisonRow } from '../peers/compare.js'
import { type BenchTimes, RunningDriver } from '../peers/measure.js'
import type { Deployment, LockService } from '../peers/system.js'
import { etcd } from '../peers/systems/etcd.js'
import { deploymentOf } from '../peers/systems/lockkeeper.js'
import { zookeeper } from '../peers/systems/zookeeper.js'
import { FIXTURE, WORKLOADS, type Workload } from '../peers/workloads.js'
import {
  type DrivenInterface,
  type Feature,
  INTERFACES,
  LARGE_STATE,
  MANY_WORKERS,
  ON_EMPTY_STATE,
  ON_LARGE_STATE,
  WITH_ETCD,
  WITH_ZOOKEEPER,
  workloadOf,
} from './interfaces.js'

export interface InterfaceTimes extends BenchTimes {
  /** A new driver first runs for this long. */
  readonly firstWarmUpMs: number
  /** The workloads that have a target get this many rounds, and the others one. */
  readonly rounds: number
  readonly commandRuns: number
}

export interface InterfaceFigures {
  readonly release: string
  readonly cores: number
  /** The service of a row is an interface, or the release of a peer. */
  readonly rows: readonly ComparisonRow[]
  readonly commands: readonly CommandTime[]
  readonly failures: readonly string[]
}

export const INTERFACE_TIMES: InterfaceTimes = {
  firstWarmUpMs: 2_500,
  warmUpMs: 400,
  measuredMs: 800,
  rounds: 3,
  commandRuns: COMMAND_RUNS,
}
/** A round must have many cycles even if each starts a process. */
const PROCESS_ROUND_FACTOR = 3
/** The JIT compilers of ZooKeeper's three servers take this many times as long as one driver. */
const ZOOKEEPER_WARM_UPS = 5

interface Entrant {
  readonly name: string
  readonly deployment: Deployment
  readonly startsProcesses?: boolean
}

/** A workload that fails is listed in `failures`, and the run goes on. */
export async function measureInterfaces(
  times: InterfaceTimes,
  onProgress: (text: string) => void,
): Promise<InterfaceFigures> {
  await using turns = new Turns(times, onProgress)
  const commands = await measureCommandStart(times.commandRuns)
  await measureOnCluster(turns)
  const release = `Lockkeeper ${version} on Node.js ${process.versions.node}`
  return { release, cores: availableParallelism(), rows: turns.rows, commands, failures: turns.failures }
}

async function measureOnCluster(turns: Turns): Promise<void> {
  const programs = new Map<string, Deployment['driver']>()
  for (const [name, { driver }] of Object.entries(INTERFACES))
    await turns.attempt(name, async () => void programs.set(name, driver()))
  await using cluster = await LocalCluster.start({ hasRedis: true })
  const entrants = Object.entries<DrivenInterface>(INTERFACES).flatMap(([name, each]) => {
    const program = programs.get(name)
    const addresses = cluster[each.port ?? 'clientAddresses']
    return program ? [{ ...each, name, deployment: deploymentOf(cluster, program, addresses) }] : []
  })
  const named = (wanted: string): Entrant[] => entrants.filter(({ name }) => name === wanted)
  const runAll = async (workloads: readonly Workload[], roundsOfLock: number): Promise<void> => {
    for (const workload of workloads) {
      const able = entrants.filter(
        ({ features, startsProcesses }) =>
          features.includes(workload.cycle as Feature) && !(startsProcesses && workload.workers > 1),
      )
      await turns.run(workload, able, workload.cycle === 'own' && !workload.nameBytes ? roundsOfLock : 1)
    }
  }
  await withKeepers(cluster.addresses, 1, async (keepers) => {
    const names = Array.from({ length: FIXTURE.count }, (_, k) => `${FIXTURE.prefix}${k}`)
    await Promise.all(names.map((name) => keepers[0]!.lock(name)))
    for (const entrant of entrants)
      if (!entrant.startsProcesses) await turns.warmUp(entrant, workloadOf('own', MANY_WORKERS))
    await runAll(ON_EMPTY_STATE, turns.times.rounds)
    await compareWith(etcd, 1, named('etcd'), WITH_ETCD, turns)
    await compareWith(zookeeper, ZOOKEEPER_WARM_UPS, named('TypeScript'), [WITH_ZOOKEEPER], turns)
    await new HeldLocks(keepers).growTo(LARGE_STATE)
    await runAll(ON_LARGE_STATE, 1)
    await turns[Symbol.asyncDispose]()
  })
}

function compareWith(
  service: LockService,
  warmUps: number,
  ours: readonly Entrant[],
  workloads: readonly Workload[],
  turns: Turns,
): Promise<void> {
  return turns.attempt(`the peer that needs ${service.packages.join(' and ')}`, async () => {
    await using deployment = await service.start((address) => address)
    const peer = { name: deployment.release!, deployment }
    for (let k = 0; k < warmUps; k++) await turns.warmUp(peer, WORKLOADS['256']!)
    for (const workload of workloads) {
      if (workload.clients > 1) for (const each of [...ours, peer]) await turns.warmUp(each, workload)
      await turns.run(workload, [...ours, peer], turns.times.rounds)
    }
    await turns.stop(peer)
  })
}

/** Lets entrants take turns, so that a slow minute of the machine affects all of them. */
class Turns implements AsyncDisposable {
  readonly rows: ComparisonRow[] = []
  readonly failures: string[] = []
  readonly #drivers = new Map<Entrant, RunningDriver[]>()

  constructor(
    readonly times: InterfaceTimes,
    readonly onProgress: (text: string) => void,
  ) {}

  async attempt(title: string, task: () => Promise<void>): Promise<void> {
    try {
      await task()
    } catch (error) {
      this.failures.push(`${title} has failed: ${(error as Error).message}`)
      this.onProgress(this.failures.at(-1)!)
    }
  }

  warmUp(entrant: Entrant, workload: Workload): Promise<void> {
    const times = { warmUpMs: this.times.firstWarmUpMs, measuredMs: 1 }
    return this.attempt(entrant.name, async () => void (await this.#measure(entrant, workload, times)))
  }

  async run(workload: Workload, entrants: readonly Entrant[], rounds: number): Promise<void> {
    this.onProgress(workload.title)
    const rows = entrants.map(({ name }): ComparisonRow => ({ workload, service: name, rounds: [] }))
    this.rows.push(...rows)
    for (let round = 0; round < rounds; round++)
      for (const [k, entrant] of entrants.entries()) {
        if (entrant.startsProcesses && round > 0) continue
        const measuredMs = this.times.measuredMs * (entrant.startsProcesses ? PROCESS_ROUND_FACTOR : 1)
        await this.attempt(`${entrant.name} (${workload.title})`, async () => {
          const measurement = await this.#measure(entrant, workload, { ...this.times, measuredMs })
          if (measurement.failed > 0) throw new Error(`${measurement.failed} cycles did not succeed`)
          rows[k]!.rounds.push(measurement)
        })
      }
  }

  async stop(entrant: Entrant): Promise<void> {
    for (const driver of this.#drivers.get(entrant) ?? []) await driver[Symbol.asyncDispose]()
    this.#drivers.delete(entrant)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#drivers.keys()].map((entrant) => this.stop(entrant)))
  }

  async #measure(entrant: Entrant, workload: Workload, times: BenchTimes) {
    const drivers = this.#drivers.get(entrant) ?? []
    let driver = drivers.find((each) => each.workload.clients === workload.clients)
    if (driver === undefined) {
      driver = new RunningDriver(entrant.deployment.driver, await entrant.deployment.servers(), workload)
      this.#drivers.set(entrant, [...drivers, driver])
    }
    try {
      return await driver.measure(workload, times)
    } catch (error) {
      await this.stop(entrant)
      throw error
    }
  }
}
