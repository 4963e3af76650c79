import { APPLY_BUDGET } from '../applier.js'

/**
 * The window never shrinks below this share of its maximum, because an entry can also be slow for reasons
 * other than its commands.
 */
const PART_MIN = 1 / 16
/**
 * Timings are ignored if all commands in flight would take less than this, because the time of a small entry
 * is mostly fixed cost.
 */
const HARMLESS_MS = APPLY_BUDGET.ms / 2

/**
 * Limits the weight of a node's commands in flight to about what it can apply in one turn of the event loop.
 * A larger window would delay renewals, which queue behind the commands in flight from all nodes. The size
 * adapts to the measured time of applying them.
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
   * Adapts the window after `bytes` of the `pendingBytes` in flight were applied. Under load, it approaches
   * `bytes / tookMs * APPLY_BUDGET.ms`. It at most doubles per round trip, as in TCP slow start.
   */
  onApplied(bytes: number, pendingBytes: number, tookMs: number): void {
    const countedMs = (pendingBytes / bytes) * tookMs < HARMLESS_MS ? 0 : tookMs
    const next = (this.#bytes + bytes) / (1 + countedMs / APPLY_BUDGET.ms)
    this.#bytes = Math.min(this.#bytesMax, Math.max(this.#bytesMax * PART_MIN, next))
  }
}
