import type { Clock, Timer } from '../../src/platform/clock.js'

interface FakeTimer {
  readonly atMs: number
  readonly action: () => void
}

/** A clock and event loop that stand still until a test calls `pass`, `turn`, `nextTurn` or `stall`. */
export class FakeClock implements Clock {
  #nowMs = 1_000_000
  #soon: (() => void)[] = []
  readonly #timers = new Set<FakeTimer>()

  nowMs(): number {
    return this.#nowMs
  }

  after(delayMs: number, action: () => void): Timer {
    const timer = { atMs: this.#nowMs + delayMs, action }
    this.#timers.add(timer)
    return { cancel: () => this.#timers.delete(timer) }
  }

  soon(action: () => void): void {
    this.#soon.push(action)
  }

  /** Timers that have not fired yet. */
  get timers(): number {
    return this.#timers.size
  }

  /** Runs what waits for the end of this turn, and the promises that follow from it. No time passes. */
  async turn(): Promise<void> {
    do {
      while (this.#soon.length > 0) this.#soon.shift()!()
      await new Promise(setImmediate)
    } while (this.#soon.length > 0)
  }

  /** Fires the timers that are due by now, all in one turn, and none that they start. */
  async nextTurn(): Promise<void> {
    for (const timer of [...this.#timers]) if (timer.atMs <= this.#nowMs) this.#fire(timer)
    await this.turn()
  }

  /** Lets time pass. Timers fire in order, each at its time and in a turn of its own. */
  async pass(ms: number): Promise<void> {
    await this.turn()
    const endMs = this.#nowMs + ms
    for (let next = this.#next(); next !== undefined && next.atMs <= endMs; next = this.#next()) {
      this.#nowMs = Math.max(this.#nowMs, next.atMs)
      this.#fire(next)
      await this.turn()
    }
    this.#nowMs = endMs
  }

  /** The process is stopped for this long. What falls due meanwhile fires when time passes again. */
  stall(ms: number): void {
    this.#nowMs += ms
  }

  #fire(timer: FakeTimer): void {
    if (this.#timers.delete(timer)) timer.action()
  }

  #next(): FakeTimer | undefined {
    let first: FakeTimer | undefined
    for (const timer of this.#timers) if (first === undefined || timer.atMs < first.atMs) first = timer
    return first
  }
}
