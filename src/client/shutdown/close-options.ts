import { RefusedError } from '../errors.js'
import { toWholeMs } from '../options.js'

export interface CloseOptions {
  /**
   * How long work may go on, and take further locks, before its signal is aborted, in ms; 0 by default.
   * Meanwhile `lead()` stops, no campaign is won, and no scheduled run starts. The time ends early once
   * nothing is held or awaited.
   */
  readonly finishMs?: number
  /**
   * How long `close()` waits for holders to release after it has aborted their signals, in ms; 2,000 by
   * default. Slower holders keep their locks.
   */
  readonly waitMs?: number
  /**
   * With `release`, the default, closing frees nothing that the program has not released. With `work`, it
   * waits only for `await using` blocks and the callbacks of `withLock()`, `once()`, `lead()` and
   * `schedule()`, and then frees everything. Use `work` to hold a lock for the life of the program.
   */
  readonly waitFor?: 'work' | 'release'
}

/**
 * Together with two seconds to close the session, these times stay below the ten seconds after which Docker
 * kills a process.
 */
export const DEPLOYMENT_TIMES = { finishMs: 4_000, waitMs: 3_000 } as const

export function toCloseOptions(
  options: { readonly [Key in keyof CloseOptions]?: CloseOptions[Key] | undefined },
  defaults: { finishMs: number; waitMs: number },
): Required<CloseOptions> {
  const { finishMs = defaults.finishMs, waitMs = defaults.waitMs, waitFor = 'release' } = options
  if (waitFor !== 'work' && waitFor !== 'release')
    throw new RefusedError('INVALID', `waitFor is '${waitFor}'; give 'work' or 'release'`)
  return { finishMs: toWholeMs('finishMs', finishMs), waitMs: toWholeMs('waitMs', waitMs), waitFor }
}
