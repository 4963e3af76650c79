import type { Clock, Timer } from '../../platform/clock.js'

const INTERVAL_MS = 60_000
/** The most attempts that are recorded for one client in an interval. Further ones are only counted. */
const ATTEMPTS_MAX = 30
/** The most clients that are counted separately. All further clients share one count. */
const CLIENTS_MAX = 64
const OTHERS = '(others)'

/**
 * Limits how many refused calls are recorded, so that a client can't push everything else out of the audit
 * log.
 */
export class AttemptLimit {
  readonly #clock: Clock
  readonly #onExceeded: (client: string, attempts: number) => void
  readonly #attempts = new Map<string, number>()
  #interval: Timer | undefined

  /** `onExceeded` is called at the end of an interval, with the number of attempts that were not recorded. */
  constructor(clock: Clock, onExceeded: (client: string, attempts: number) => void) {
    this.#clock = clock
    this.#onExceeded = onExceeded
  }

  admit(client: string): boolean {
    this.#interval ??= this.#clock.after(INTERVAL_MS, () => this.stop())
    const isSeparate = this.#attempts.has(client) || this.#attempts.size < CLIENTS_MAX
    const counted = isSeparate ? client : OTHERS
    const attempts = (this.#attempts.get(counted) ?? 0) + 1
    this.#attempts.set(counted, attempts)
    return attempts <= ATTEMPTS_MAX
  }

  stop(): void {
    this.#interval?.cancel()
    this.#interval = undefined
    for (const [client, attempts] of this.#attempts)
      if (attempts > ATTEMPTS_MAX) this.#onExceeded(client, attempts - ATTEMPTS_MAX)
    this.#attempts.clear()
  }
}
