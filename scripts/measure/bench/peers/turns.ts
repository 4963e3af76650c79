import type { ComparisonRow } from './compare.js'
import { type BenchTimes, RunningDriver } from './measure.js'
import type { Deployment } from './system.js'
import type { Workload } from './workloads.js'

/** A round must have many cycles even if each starts a process. */
const PROCESS_ROUND_FACTOR = 3

export interface TurnTimes extends BenchTimes {
  /** A new driver first runs for this long. */
  readonly firstWarmUpMs: number
}

export interface Entrant {
  readonly name: string
  readonly deployment: Deployment
  readonly startsProcesses?: boolean
}

/** Lets entrants take turns, so that a slow minute of the machine affects all of them. */
export class Turns implements AsyncDisposable {
  readonly rows: ComparisonRow[] = []
  readonly failures: string[] = []
  readonly #drivers = new Map<Entrant, RunningDriver[]>()

  constructor(
    readonly times: TurnTimes,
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

  /** A further call with the same workload adds its rounds to the same rows. */
  async run(
    workload: Workload,
    entrants: readonly Entrant[],
    rounds: number,
    times: BenchTimes = this.times,
  ): Promise<void> {
    const rows = entrants.map(({ name }) => this.#rowOf(workload, name))
    for (let round = 0; round < rounds; round++)
      for (const [k, entrant] of entrants.entries()) {
        if (entrant.startsProcesses && round > 0) continue
        const measuredMs = times.measuredMs * (entrant.startsProcesses ? PROCESS_ROUND_FACTOR : 1)
        await this.attempt(`${entrant.name} (${workload.title})`, async () => {
          const measurement = await this.#measure(entrant, workload, { ...times, measuredMs })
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

  #rowOf(workload: Workload, service: string): ComparisonRow {
    const ofWorkload = this.rows.filter((row) => row.workload === workload)
    if (ofWorkload.length === 0) this.onProgress(workload.title)
    const row = ofWorkload.find((each) => each.service === service) ?? { workload, service, rounds: [] }
    if (!ofWorkload.includes(row)) this.rows.push(row)
    return row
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
