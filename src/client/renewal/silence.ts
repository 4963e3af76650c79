/**
 * How long a node may leave requests unanswered before it is sent a renewal, in ms. While a request waits in a queue, silence is
 * right, so each such renewal doubles the time until the next: a long wait costs the log only a few of them.
 */
const SILENCE_FIRST_MS = 250

/**
 * Says when a node that leaves requests unanswered should be tested with a renewal. One that serves answers that at once. One that is
 * frozen, cut off, or has no leader with a majority does not.
 */
export class Silence {
  /** Since when the node has left requests unanswered; undefined if none is. */
  #sinceMs: number | undefined
  #allowedMs = SILENCE_FIRST_MS

  get isAwaitingReply(): boolean {
    return this.#sinceMs !== undefined
  }

  /** When to test the node. */
  get testAtMs(): number {
    return (this.#sinceMs ?? Number.POSITIVE_INFINITY) + this.#allowedMs
  }

  /** True if a new request changes nothing, because the first allowance is already running. */
  get isCounting(): boolean {
    return this.#sinceMs !== undefined && this.#allowedMs === SILENCE_FIRST_MS
  }

  /** Counts from the beginning, or with undefined not at all. */
  restart(sinceMs: number | undefined): void {
    this.#sinceMs = sinceMs
    this.#allowedMs = SILENCE_FIRST_MS
  }

  onRenewalSent(): void {
    if (this.#sinceMs !== undefined) this.#allowedMs *= 2
  }

  onRenewed(nowMs: number): void {
    if (this.#sinceMs !== undefined) this.#sinceMs = nowMs
  }
}
