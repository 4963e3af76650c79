/**
 * How long a node may leave requests unanswered before a renewal tests it. The time doubles with each test,
 * because a request may rightly wait in a queue for long.
 */
const SILENCE_FIRST_MS = 250

/**
 * Decides when to send a renewal to test a node that leaves requests unanswered. A healthy node answers a
 * renewal at once, but one that is frozen, partitioned or leaderless does not.
 */
export class Silence {
  /** When the silence began; undefined if no request is waiting. */
  #sinceMs: number | undefined
  #allowedMs = SILENCE_FIRST_MS

  get isAwaitingReply(): boolean {
    return this.#sinceMs !== undefined
  }

  get testAtMs(): number {
    return (this.#sinceMs ?? Number.POSITIVE_INFINITY) + this.#allowedMs
  }

  /**
   * True if a silence is being timed with the shortest interval, so that a new request need not restart it.
   */
  get isCounting(): boolean {
    return this.#sinceMs !== undefined && this.#allowedMs === SILENCE_FIRST_MS
  }

  /** Times a new silence from `sinceMs`, or stops timing if that is undefined. */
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
