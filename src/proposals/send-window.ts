import { APPLY_BUDGET } from '../replica/applier.js'

/** Of the largest size. Entries also do work that their commands have not caused, which must not close the window. */
const PART_MIN = 1 / 16

/**
 * How much a node may have in flight, by `weightOf`: about what it can apply in one turn of the event loop. A renewal waits for all of that.
 * The time is measured, because weights can't predict it: it depends on the state, and on how busy the machine is.
 */
export class SendWindow {
  readonly #bytesMax: number
  #bytes: number

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
    this.#bytes = bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Approaches `bytes / tookMs * APPLY_BUDGET.ms`. It at most doubles in a round trip, as in the slow start of TCP. */
  onApplied(bytes: number, tookMs: number): void {
    const next = (this.#bytes + bytes) / (1 + tookMs / APPLY_BUDGET.ms)
    this.#bytes = Math.min(this.#bytesMax, Math.max(this.#bytesMax * PART_MIN, next))
  }
}
