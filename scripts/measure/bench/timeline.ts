const BUCKETS = 100_000

/** A period, in ms of the wall clock, as in the logs of the nodes. */
export interface Span {
  readonly fromMs: number
  readonly toMs: number
}

/** Counts when in a period cycles have ended. Its size does not depend on their number, or on the period. */
export class CycleTimeline {
  readonly span: Span
  readonly #counts = new Uint32Array(BUCKETS)

  constructor(span: Span) {
    this.span = span
  }

  /** `atMs` must be in the period. */
  add(atMs: number): void {
    this.#counts[this.#bucketOf(atMs)]!++
  }

  /** In a part of the period, or in all of it. */
  count({ fromMs, toMs } = this.span): number {
    return this.#counts.subarray(this.#bucketOf(fromMs), this.#bucketOf(toMs)).reduce((a, b) => a + b, 0)
  }

  #bucketOf(atMs: number): number {
    const { fromMs, toMs } = this.span
    return Math.floor(((atMs - fromMs) / (toMs - fromMs)) * BUCKETS)
  }
}
