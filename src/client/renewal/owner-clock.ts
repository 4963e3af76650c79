import { type Clock, systemClock } from '../../platform/clock.js'

/**
 * The clock of a session's owner, as seen from a thread whose own clock has another origin. It is behind by the time that the fastest message
 * took. It is never ahead, so a renewal that it has timed counts for no longer than it may (P6).
 */
export class OwnerClock implements Clock {
  readonly after = systemClock.after
  readonly soon = systemClock.soon
  #leadMs = Number.NEGATIVE_INFINITY

  /** The owner has read this time, at some moment in the past. */
  learn(readMs: number): void {
    this.#leadMs = Math.max(this.#leadMs, readMs - performance.now())
  }

  nowMs(): number {
    return performance.now() + this.#leadMs
  }
}
