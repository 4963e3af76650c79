const INTERVAL_MS = 60_000
/**
 * At most this many kinds are tracked. The rest share one limit, so that a peer cannot flood the log by
 * varying its reasons.
 */
const KINDS_MAX = 64
const OTHERS = ''

interface LoggedKind {
  readonly loggedAtMs: number
  repeated: number
}

/**
 * Limits each kind of warning to one per minute, and counts the suppressed ones. Without this, a removed node
 * that keeps reconnecting would flood the log.
 */
export class RepeatedWarnings {
  readonly #nowMs: () => number
  readonly #kinds = new Map<string, LoggedKind>()

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /**
   * Returns undefined if this warning should be suppressed. Otherwise returns how many were suppressed since
   * the last one logged.
   */
  next(kind: string): number | undefined {
    const nowMs = this.#nowMs()
    const name = this.#isTracked(kind, nowMs) ? kind : OTHERS
    const last = this.#kinds.get(name)
    if (last !== undefined && nowMs - last.loggedAtMs < INTERVAL_MS) {
      last.repeated++
      return undefined
    }
    this.#kinds.set(name, { loggedAtMs: nowMs, repeated: 0 })
    return last?.repeated ?? 0
  }

  #isTracked(kind: string, nowMs: number): boolean {
    if (this.#kinds.has(kind) || this.#kinds.size < KINDS_MAX) return true
    for (const [name, { loggedAtMs }] of this.#kinds)
      if (nowMs - loggedAtMs >= INTERVAL_MS) this.#kinds.delete(name)
    return this.#kinds.size < KINDS_MAX
  }
}
