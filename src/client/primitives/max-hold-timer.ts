import type { Clock, Timer } from '../../platform/clock.js'

/** The maximum hold of one handle. The clock decides, so a late timer changes nothing. */
export class MaxHoldTimer {
  readonly #clock: Clock
  readonly #maxMs: number
  readonly #onReached: () => void
  #untilMs: number
  #timer: Timer

  /** Starts at once. `onReached` may be called until it has called `cancel`. */
  constructor(clock: Clock, maxMs: number, onReached: () => void) {
    this.#clock = clock
    this.#maxMs = maxMs
    this.#onReached = onReached
    this.#untilMs = clock.nowMs() + maxMs
    this.#timer = this.#arm()
  }

  get remainingMs(): number {
    return this.#untilMs - this.#clock.nowMs()
  }

  check(): void {
    if (this.remainingMs <= 0) this.#onReached()
  }

  /** The timer stays as it is, so that work can call this for every item. */
  restart(): void {
    this.#untilMs = this.#clock.nowMs() + this.#maxMs
  }

  cancel(): void {
    this.#timer.cancel()
  }

  #arm(): Timer {
    return this.#clock.after(Math.max(0, this.remainingMs), () => {
      if (this.remainingMs > 0) this.#timer = this.#arm()
      else this.#onReached()
    })
  }
}
