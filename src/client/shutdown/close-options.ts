import { RefusedError } from '../errors.js'
import { toWholeMs } from '../options.js'

export interface CloseOptions {
  /**
   * How long work may go on, and take further locks, before its signal is aborted, in ms; 0 by default. `lead()` is told to stop at once, no
   * campaign is won, and no scheduled run starts. The time ends early when nothing is held and no call waits for a lock.
   */
  readonly finishMs?: number
  /** How long the call waits for the holders whose signals it has aborted, in ms; 2,000 by default. Those that take longer keep their locks. */
  readonly waitMs?: number
  /**
   * `release`, the default, frees nothing that the program has not released. `work` is for a program that holds a lock for life. It waits only for
   * the functions of `withLock()`, `once()`, `lead()` and `schedule()`, and for `await using` blocks, and then frees everything.
   */
  readonly waitFor?: 'work' | 'release'
}

/** With two seconds for the closing itself, these stay below the ten after which Docker kills a process. */
export const DEPLOYMENT_TIMES = { finishMs: 4_000, waitMs: 3_000 } as const

/** @throws RefusedError `INVALID` */
export function toCloseOptions(
  options: { readonly [Key in keyof CloseOptions]?: CloseOptions[Key] | undefined },
  defaults: { finishMs: number; waitMs: number },
): Required<CloseOptions> {
  const { finishMs = defaults.finishMs, waitMs = defaults.waitMs, waitFor = 'release' } = options
  if (waitFor !== 'work' && waitFor !== 'release')
    throw new RefusedError('INVALID', `waitFor is '${waitFor}'; give 'work' or 'release'`)
  return { finishMs: toWholeMs('finishMs', finishMs), waitMs: toWholeMs('waitMs', waitMs), waitFor }
}
