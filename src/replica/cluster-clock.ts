/**
 * The cluster time, as this leader counts it: see P7 in docs/reference/guarantees.md. It continues from the
 * last time in the log, and advances only while the leader's event loop runs. A stall adds at most the
 * planned sleep plus one turn, so renewals that waited in the sockets are read before anything expires (fault
 * 39). The clock never runs faster than the monotonic clock, so a holder can compute its own deadline (P6).
 */
export class ClusterClock {
  #at: number
  #turnedAtMs: number
  /** The planned time until the next turn. Only a stall makes it longer. */
  sleepMs: number
  /**
   * The stalled time that the last turn did not count. The clock never catches up, because that would break
   * P6.
   */
  skippedMs = 0

  /** `at` is the last cluster time in the log, in ms. `nowMs` is the monotonic time. */
  constructor(at: number, nowMs: number, sleepMs: number) {
    this.#at = at
    this.#turnedAtMs = nowMs
    this.sleepMs = sleepMs
  }

  /** Advances the cluster time, and returns it in whole ms. Call this in every turn. */
  turn(nowMs: number): number {
    const passedMs = nowMs - this.#turnedAtMs
    const countedMs = Math.min(passedMs, this.sleepMs + TURN_MS_MAX)
    this.#at += countedMs
    this.skippedMs = passedMs - countedMs
    this.#turnedAtMs = nowMs
    return Math.floor(this.#at)
  }
}

/**
 * A longer turn of the event loop counts as a stall. The value is well above a busy turn, and well below half
 * the shortest TTL.
 */
export const TURN_MS_MAX = 50
