import { APPLY_BUDGET } from '../applier.js'

/** The window keeps this part of its maximum, because entries also do work that their commands have not caused. */
const PART_MIN = 1 / 16
/** If all that is in flight takes less than this, its time is ignored: that of a small entry is mostly a fixed cost. */
const HARMLESS_MS = APPLY_BUDGET.ms / 2

/**
 * How much a node may have in flight, by `weightOf`: about what it can apply in one turn of the event loop. A renewal waits for the windows of all nodes.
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

  /**
   * `bytes` of the `pendingBytes` in flight were applied. Under load, the window approaches `bytes / tookMs * APPLY_BUDGET.ms`. It at most
   * doubles in a round trip, as in the slow start of TCP.
   */
  onApplied(bytes: number, pendingBytes: number, tookMs: number): void {
    const countedMs = (pendingBytes / bytes) * tookMs < HARMLESS_MS ? 0 : tookMs
    const next = (this.#bytes + bytes) / (1 + countedMs / APPLY_BUDGET.ms)
    this.#bytes = Math.min(this.#bytesMax, Math.max(this.#bytesMax * PART_MIN, next))
  }
}
