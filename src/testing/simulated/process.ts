import type { Clock, Timer } from '../../platform/clock.js'
import type { Random } from './random.js'
import type { SimulatedWorld } from './world.js'

/** The greatest error of a simulated clock's rate. Real oscillators are off by only 0.02 %. */
export const DRIFT_MAX = 0.005

export interface ProcessOptions {
  /** The rate of its machine's monotonic clock: 1 is true time. */
  readonly clockRate: number
  /** The probability that a turn of the event loop is delayed by up to 25 ms. */
  readonly busyness: number
}

/**
 * A simulated process, with its event loop and its machine's clock. After `kill`, nothing happens in it.
 * After `stop` (SIGSTOP), its input waits while its clock continues. `block` stops only the event loop, and
 * not the other threads.
 */
export class Process {
  readonly clock: Clock
  readonly #world: SimulatedWorld
  readonly #random: Random
  readonly #options: ProcessOptions
  readonly #originMs: number
  #alive = true
  #stopped = false
  #stoppedAtMs = 0
  #stoppedMs = 0
  stops = 0
  #backlog: (() => void)[] = []
  #soon: (() => void)[] = []
  readonly #threads: Process[] = []

  constructor(
    world: SimulatedWorld,
    readonly name: string,
    random: Random,
    options: ProcessOptions,
    originMs = random.between(0, 1e6),
  ) {
    this.#world = world
    this.#random = random
    this.#options = options
    this.#originMs = originMs
    this.clock = {
      nowMs: () => this.#originMs + world.nowMs * options.clockRate,
      after: (delayMs, action) => this.#after(delayMs, action),
      soon: (action) => this.#atEndOfTurn(action),
    }
  }

  /** Creates another event loop in the same process. */
  thread(): Process {
    const thread = new Process(this.#world, this.name, this.#random.fork(), this.#options, this.#originMs)
    this.#threads.push(thread)
    return thread
  }

  get alive(): boolean {
    return this.#alive
  }

  /** True if the process is running, and has caught up on its backlog. */
  get awake(): boolean {
    return this.#alive && !this.#stopped
  }

  /** The total true time for which the process was not stopped. */
  get awakeMs(): number {
    return this.#world.nowMs - this.#stoppedMs
  }

  /** Delivers input from outside. A stopped process queues it, and a dead one drops it. */
  take(action: () => void): void {
    if (!this.#alive) return
    if (this.#stopped) this.#backlog.push(action)
    else action()
  }

  kill(): void {
    this.#alive = false
    this.#backlog = []
    this.#soon = []
    for (const thread of this.#threads) thread.kill()
  }

  stop(): void {
    this.block()
    for (const thread of this.#threads) thread.stop()
  }

  block(): void {
    this.#stopped = true
    this.#stoppedAtMs = this.#world.nowMs
    this.stops++
  }

  /** Handles the waiting input in the order in which it arrived, overdue timers included. */
  continue(): void {
    this.#stoppedMs += this.#world.nowMs - this.#stoppedAtMs
    const backlog = this.#backlog
    this.#backlog = []
    for (const action of backlog) this.#world.plan(0, () => this.#alive && action())
    this.#world.plan(0, () => {
      const cameMeanwhile = this.#backlog
      this.#backlog = []
      this.#stopped = false
      for (const action of cameMeanwhile) this.take(action)
    })
    for (const thread of this.#threads) if (thread.#stopped) thread.continue()
  }

  #after(delayMs: number, action: () => void): Timer {
    let cancelled = false
    const timer = this.#world.plan(Math.max(0, delayMs) / this.#options.clockRate + this.#lagMs(), () =>
      this.take(() => {
        if (!cancelled) action()
      }),
    )
    return {
      cancel: () => {
        cancelled = true
        timer.cancel()
      },
    }
  }

  #atEndOfTurn(action: () => void): void {
    this.#soon.push(action)
    if (this.#soon.length > 1) return
    this.#world.plan(this.#lagMs(), () => this.take(() => this.#endTurn()))
  }

  /** Runs the actions of `soon`, including those added meanwhile, as the real clock does. */
  #endTurn(): void {
    for (let k = 0; k < this.#soon.length; k++) this.#soon[k]!()
    this.#soon = []
  }

  /** Returns a random, occasionally long, delay of the event loop. */
  #lagMs(): number {
    const { busyness } = this.#options
    return this.#random.next() < busyness ? this.#random.between(1, 25) : this.#random.between(0.01, 0.3)
  }
}
