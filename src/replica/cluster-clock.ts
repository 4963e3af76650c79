/**
 * The cluster time, as this leader counts it: see P7 in docs/reference/guarantees.md. It continues from the
 * last time in the log. A stall of the process adds at most the planned sleep plus `TURN_MS_MAX`, so that
 * sessions do not expire while their renewals wait in the sockets (fault 39). The clock never outruns the
 * monotonic clock, so a holder can compute its own deadline (P6).
 */
export class ClusterClock {
  #at: number
  #turnedAtMs: number
  /** The planned time until the next call of `turn`. */
  sleepMs: number
  /**
   * The stalled time that the last `turn` did not count. Catching up later would expire sessions early (P6).
   */
  skippedMs = 0

  /** `at` is the last cluster time in the log, in ms. `nowMs` is the monotonic time. */
  constructor(at: number, nowMs: number, sleepMs: number) {
    this.#at = at
    this.#turnedAtMs = nowMs
    this.sleepMs = sleepMs
  }

  /** Advances the cluster time, and returns it in whole ms. Call this whenever the leader wakes up. */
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
 * A longer turn of the event loop counts as a stall. The value is well above a busy turn, and half the
 * shortest TTL.
 */
export const TURN_MS_MAX = 50
