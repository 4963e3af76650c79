import { execFileSync } from 'node:child_process'
import { writtenBytes } from './disk-writes.js'
import { startAtDistance } from './distance.js'
import type { Measurement } from './figures.js'
import { type BenchTimes, RunningDriver } from './measure.js'
import type { Deployment, LockService } from './system.js'
import { RENEWAL_MS, WORKLOADS, type Workload } from './workloads.js'

/** New servers get this many times the cycles of a warm-up, from many workers: their JIT compilers take long. */
const SERVER_WARM_UPS = 10
/** The workers of a warm driver need only this long to reach their speed. */
const RUN_UP_MS = 500

export interface ContestantOptions extends BenchTimes {
  /** Every service and its client run at least this many cycles of a workload before its first round. */
  readonly warmUpCycles: number
}

/** One service in a comparison. Its servers and its driver keep running as long as they can, because they take long to warm up. */
export class Contestant {
  /** Known once its servers have started. */
  release: string | undefined
  readonly #service: LockService
  readonly #options: ContestantOptions
  #deployment: Deployment | undefined
  #roundTripMs: number | undefined
  #isAged = false
  #driver: RunningDriver | undefined

  constructor(
    readonly name: string,
    service: LockService,
    options: ContestantOptions,
  ) {
    this.#service = service
    this.#options = options
  }

  canRun({ cycle, idleSessions = 0, rate, roundTripMs }: Workload): boolean {
    const { cycles, isReplicated, idleSessionsMax = Number.POSITIVE_INFINITY } = this.#service
    return (
      cycles.includes(cycle) &&
      (isReplicated
        ? idleSessions <= idleSessionsMax
        : rate === undefined && !roundTripMs && idleSessions === 0)
    )
  }

  /** To be called before the rounds of a workload, so that the first measurements are as close in time as the later ones. */
  async prepare(workload: Workload): Promise<void> {
    if (workload.roundTripMs !== this.#roundTripMs) await this.stop()
    if (!usesUpServers(workload)) this.#driver ??= await this.#startDriver(workload)
  }

  async runRound(workload: Workload): Promise<Measurement> {
    this.#driver ??= await this.#startDriver(workload)
    // What another service has left in the page cache must not be written in this round.
    execFileSync('sync')
    const runUpMs = workload.newNodesAfter === undefined ? RUN_UP_MS : 0
    // A session's first renewal is logged, so a round begins when every idle session has had it.
    const settlingMs = workload.idleSessions ? 2 * RENEWAL_MS : 0
    const times = {
      warmUpMs: Math.max(settlingMs, hasOwnPace(workload) ? this.#options.warmUpMs : runUpMs),
      measuredMs: Math.max(this.#options.measuredMs, workload.measuredMsMin ?? 0),
    }
    let measurement = await this.#driver.measure(workload, times)
    // A round in which a segment was filled or packed has no figure for the writes. The next such round is minutes away.
    if (Number.isNaN(measurement.gigabytesPerDay) && !Number.isNaN(writtenBytes()))
      measurement = await this.#driver.measure(workload, times)
    if (usesUpServers(workload)) await this.stop()
    return measurement
  }

  /** To be called after the last step of a workload. */
  async stopDriver(): Promise<void> {
    await this.#driver?.[Symbol.asyncDispose]()
    this.#driver = undefined
  }

  async stop(): Promise<void> {
    await this.stopDriver()
    await this.#deployment?.[Symbol.asyncDispose]()
    this.#deployment = undefined
    this.#isAged = false
  }

  async #startDriver(workload: Workload): Promise<RunningDriver> {
    const deployment = this.#deployment ?? (await this.#startServers(workload))
    if (workload.agedBy !== undefined && !this.#isAged) await this.#age(deployment, workload.agedBy)
    this.#driver = new RunningDriver(deployment.driver, await deployment.servers(), workload)
    if (workload.newNodesAfter !== undefined) await this.#driver.runCycles(workload.newNodesAfter)
    else if (!hasOwnPace(workload)) await this.#driver.warmUp(this.#options.warmUpCycles)
    return this.#driver
  }

  async #age(deployment: Deployment, cycles: number): Promise<void> {
    const program = deployment.warmUpDriver ?? deployment.driver
    await using driver = new RunningDriver(program, await deployment.servers(), WORKLOADS['1']!)
    await driver.warmUp(cycles)
    this.#isAged = true
  }

  async #startServers({ roundTripMs, newNodesAfter }: Workload): Promise<Deployment> {
    const deployment = await this.#deploy(roundTripMs)
    this.#deployment = deployment
    this.#roundTripMs = roundTripMs
    this.release = deployment.release
    if (newNodesAfter !== undefined) return deployment
    const program = deployment.warmUpDriver ?? deployment.driver
    await using driver = new RunningDriver(program, await deployment.servers(), WORKLOADS['256']!)
    await driver.warmUp(SERVER_WARM_UPS * this.#options.warmUpCycles)
    return deployment
  }

  async #deploy(roundTripMs: number | undefined): Promise<Deployment> {
    const service = this.#service
    try {
      return await (roundTripMs ? startAtDistance(service, roundTripMs) : service.start((address) => address))
    } catch (cause) {
      if (service.packages.length === 0) throw cause
      const remedy = `install ${service.packages.join(', ')}, and add their programs to PATH`
      throw new Error(`can't start ${this.name} (${(cause as Error).message}): ${remedy}`, { cause })
    }
  }
}

/** A round leaves the servers in another state than the next one needs. */
function usesUpServers({ killsLeader = false, steps, newNodesAfter }: Workload): boolean {
  return killsLeader || steps === 'sessions' || newNodesAfter !== undefined
}

/** These warm up for a time instead of at full speed, which gives every service the same number of cycles. */
function hasOwnPace({ rate, steps, cycle }: Workload): boolean {
  return (rate !== undefined && steps !== 'rates') || cycle === 'handover'
}
