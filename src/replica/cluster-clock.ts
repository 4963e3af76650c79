/**
 * The cluster time, as this leader counts it: see P7 in docs/reference/guarantees.md. It continues from the last `at` in the log, and counts only the
 * time in which the event loop of this leader was running. After a stall it advances by at most one turn, so that renewals that waited in the
 * sockets are read before anything expires (fault 39). It is never faster than the monotonic clock, so a holder can compute its own deadline
 * (P6).
 */
export class ClusterClock {
  #at: number
  #turnedAtMs: number
  readonly #advanceMsMax: number

  /** `at` is the last one in the log, in ms; `nowMs` is monotonic. Without input there is a turn every `tickMs`. */
  constructor(at: number, nowMs: number, tickMs: number) {
    this.#at = at
    this.#turnedAtMs = nowMs
    this.#advanceMsMax = tickMs + TURN_MS_MAX
  }

  /** To be called every turn; returns the cluster's time in whole ms. */
  turn(nowMs: number): number {
    this.#at += Math.min(nowMs - this.#turnedAtMs, this.#advanceMsMax)
    this.#turnedAtMs = nowMs
    return Math.floor(this.#at)
  }
}

/** A longer turn of the event loop counts as a stall: well above a busy turn, well below half of the shortest TTL. */
export const TURN_MS_MAX = 50
