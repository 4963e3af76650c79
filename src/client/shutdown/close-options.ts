export interface CloseOptions {
  /**
   * How long work may go on, and take further locks, before its signal is aborted, in ms; 0 by default. `lead()` is told to stop at once, no
   * campaign is won, and no scheduled run starts. The time ends early when no work runs and no call waits for a lock.
   */
  readonly finishMs?: number
  /** How long the call waits for work whose signal it has aborted, in ms; 2,000 by default. Work that takes longer keeps its locks. */
  readonly waitMs?: number
  /**
   * `work`, the default, waits for the functions of `withLock()`, `once()`, `lead()` and `schedule()`, and for `await using` blocks. `release`
   * waits until the program has released every handle, as it does with `try` and `finally`.
   */
  readonly waitFor?: 'work' | 'release'
}
