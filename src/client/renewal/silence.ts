/**
 * How long a node may leave requests unanswered before a renewal probes it. The time doubles with each probe,
 * because a request may just be waiting for a lock.
 */
const SILENCE_FIRST_MS = 250

/**
 * Decides when to probe a node that leaves requests unanswered, by sending it a renewal. A healthy node
 * answers a renewal at once, but one that is frozen, partitioned or leaderless does not.
 */
export class Silence {
  /** When the current wait for a reply began; undefined if no request is waiting. */
  #sinceMs: number | undefined
  #allowedMs = SILENCE_FIRST_MS

  get isAwaitingReply(): boolean {
    return this.#sinceMs !== undefined
  }

  get testAtMs(): number {
    return (this.#sinceMs ?? Number.POSITIVE_INFINITY) + this.#allowedMs
  }

  /**
   * True if a request is waiting and no probe has doubled the delay yet. A new request then needs no
   * `restart`.
   */
  get isCounting(): boolean {
    return this.#sinceMs !== undefined && this.#allowedMs === SILENCE_FIRST_MS
  }

  /**
   * Restarts the wait for a reply at `sinceMs`, with the initial delay. Undefined means that no request is
   * waiting.
   */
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
