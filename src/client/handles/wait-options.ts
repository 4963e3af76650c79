/** How long to wait for a claim, and how to stop waiting. */
export interface WaitOptions {
  /**
   * How long to wait in the queue, in ms; 0 means not at all. By default the wait lasts as long as the
   * session.
   */
  readonly waitMs?: number
  /** Takes the claim only if it is free now, and otherwise resolves with `null`. `waitMs` is then ignored. */
  readonly ifAvailable?: boolean
  /**
   * How many times to retry after a timeout, a lost session or an outage, each time at the back of the queue;
   * 0 by default. After the last retry, the call rejects with a `RetriesExhaustedError`, or resolves with
   * `null` if it is a try-lock.
   */
  readonly retries?: number
  /**
   * The pause before the first retry, in ms; 200 by default. It doubles up to 5 s, and jitter shortens it by
   * up to half.
   */
  readonly retryDelayMs?: number
  /**
   * Cancels the wait, and the call rejects with the signal's reason. Has no effect once the claim is granted.
   */
  readonly signal?: AbortSignal
}
