/** Between two lines of the same kind. */
const INTERVAL_MS = 60_000
/**
 * Kinds that are tracked separately. All further ones share one kind, so a peer that varies its reasons can't flood the
 * log.
 */
const KINDS_MAX = 64
const OTHERS = ''

interface LoggedKind {
  readonly loggedAtMs: number
  repeated: number
}

/**
 * Limits warnings that others can cause as often as they like to one a minute for each kind, with the number of
 * repetitions. For example, a removed node that still runs tries to connect to every member every second.
 */
export class RepeatedWarnings {
  readonly #nowMs: () => number
  readonly #kinds = new Map<string, LoggedKind>()

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /**
   * Whether to log a warning of this kind now: the number suppressed since the last one, or undefined to suppress it
   * too.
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
