import type { Clock } from '../platform/clock.js'
import type { Logger } from '../platform/log/logger.js'

const PERIOD_MS = 10_000
const HARMLESS_MS = 1_000
const LAGGING =
  'the cluster clock lags because this leader was not running, so the locks of dead holders are freed late: give it more CPU, or run "lockkeeper transfer"'

/** Warns once in each period in which this leader's cluster clock loses more than `HARMLESS_MS`. */
export class LaggingClockLog {
  readonly #logger: Logger
  readonly #clock: Pick<Clock, 'nowMs'>
  #totalMs = 0
  #period = { endMs: Number.NEGATIVE_INFINITY, lagMs: 0 }

  constructor(logger: Logger, clock: Pick<Clock, 'nowMs'>) {
    this.#logger = logger
    this.#clock = clock
  }

  /** `totalMs` is the time that the clock has lost since this process started. */
  onStepped(totalMs: number): void {
    if (totalMs === this.#totalMs) return
    const nowMs = this.#clock.nowMs()
    if (nowMs >= this.#period.endMs) this.#period = { endMs: nowMs + PERIOD_MS, lagMs: 0 }
    const wasHarmless = this.#period.lagMs <= HARMLESS_MS
    this.#period.lagMs += totalMs - this.#totalMs
    this.#totalMs = totalMs
    if (wasHarmless && this.#period.lagMs > HARMLESS_MS)
      this.#logger.warn({ reason: 'lagging clock', lagMs: Math.round(this.#period.lagMs) }, LAGGING)
  }
}
