import type { LogIndex } from '../../raft/index.js'
import type { Clock } from '../platform/clock.js'

/** A busy node is always a few entries behind, so lag counts only once it has lasted this long. */
const TOLERANCE_MS = 5_000

/**
 * Measures how far a node is behind its cluster. The node's own commit index cannot show that, because it
 * never exceeds the end of its log. Lag is judged by time, because entries vary greatly in size.
 */
export class Lag {
  readonly #clock: Clock
  readonly #appliedIndex: () => LogIndex
  #committed: LogIndex = 0
  /** A commit index that the node has yet to reach, and when it learned of it. */
  #target = { index: 0, atMs: Number.NEGATIVE_INFINITY }
  /** The node has applied all entries that were committed before this time. */
  #currentAtMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, appliedIndex: () => LogIndex) {
    this.#clock = clock
    this.#appliedIndex = appliedIndex
  }

  /** The number of committed entries that this node has not applied; 0 while it keeps up. */
  get entries(): number {
    const keepsUp = this.#clock.nowMs() - this.#currentAtMs <= TOLERANCE_MS
    return keepsUp ? 0 : Math.max(0, this.#committed - this.#appliedIndex())
  }

  /** For how long this node has known of a committed entry that it has not applied; 0 if there is none. */
  get behindForMs(): number {
    return this.#appliedIndex() < this.#target.index ? this.#clock.nowMs() - this.#target.atMs : 0
  }

  /** The highest commit index that a leader has reported to this process, or 0. */
  get committed(): LogIndex {
    return this.#committed
  }

  /** Records the leader's commit index. Call this for every heartbeat, even if the index is unchanged. */
  onCommitted(index: LogIndex): void {
    this.#committed = Math.max(this.#committed, index)
    if (this.#appliedIndex() < this.#target.index) return
    this.#currentAtMs = this.#target.atMs
    this.#target = { index: this.#committed, atMs: this.#clock.nowMs() }
  }
}
