/**
 * The cluster time, as this leader counts it: see P7 in docs/reference/guarantees.md. It continues from the last `at` in the log, and counts only the
 * time in which the event loop of this leader was running. After a stall it advances by at most its sleep and one turn, so that renewals that waited in the
 * sockets are read before anything expires (fault 39). It is never faster than the monotonic clock, so a holder can compute its own deadline
 * (P6).
 */
export class ClusterClock {
  #at: number
  #turnedAtMs: number
  /** The next turn comes within this time, unless the process stalls. */
  sleepMs: number
  /** The last turn has left this time uncounted. It is never made up for, which would break P6. */
  skippedMs = 0

  /** `at` is the last one in the log, in ms; `nowMs` is monotonic. */
  constructor(at: number, nowMs: number, sleepMs: number) {
    this.#at = at
    this.#turnedAtMs = nowMs
    this.sleepMs = sleepMs
  }

  /** To be called every turn; returns the cluster's time in whole ms. */
  turn(nowMs: number): number {
    const passedMs = nowMs - this.#turnedAtMs
    const countedMs = Math.min(passedMs, this.sleepMs + TURN_MS_MAX)
    this.#at += countedMs
    this.skippedMs = passedMs - countedMs
    this.#turnedAtMs = nowMs
    return Math.floor(this.#at)
  }
}

/** A longer turn of the event loop counts as a stall: well above a busy turn, well below half of the shortest TTL. */
export const TURN_MS_MAX = 50
