/** How long to wait for a claim, and how to stop waiting. */
export interface WaitOptions {
  /** How long to wait in the queue, in ms. 0: only if it is free now. By default as long as the session lives. */
  readonly waitMs?: number
  /** Only if it is free now: resolves with `null` if it is not. `waitMs` has no effect then. */
  readonly ifAvailable?: boolean
  /**
   * How often to try again after a timeout, a lost session or an outage, each time at the back of the queue. Then the call rejects with a
   * `RetriesExhaustedError`, or resolves with `null` where it would have. By default there is one attempt.
   */
  readonly retries?: number
  /** The pause before the first retry, in ms; 200 by default. It doubles up to 5 s, and jitter takes up to half of it off. */
  readonly retryDelayMs?: number
  /** Leaves the queue; the promise then rejects with the signal's reason. Has no effect once the claim is granted. */
  readonly signal?: AbortSignal
}
