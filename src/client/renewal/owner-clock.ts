import { type Clock, systemClock } from '../../platform/clock.js'

/**
 * Estimates the main thread's clock in a renewer thread whose own clock has a different origin. The estimate
 * lags by the delay of the fastest message. It is never ahead, so it cannot extend a lease too far (P6).
 */
export class OwnerClock implements Clock {
  readonly after = systemClock.after
  readonly soon = systemClock.soon
  #leadMs = Number.NEGATIVE_INFINITY

  /** Records a past reading of the main thread's clock. */
  learn(readMs: number): void {
    this.#leadMs = Math.max(this.#leadMs, readMs - performance.now())
  }

  nowMs(): number {
    return performance.now() + this.#leadMs
  }
}
