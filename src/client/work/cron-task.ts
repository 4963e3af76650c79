import { assertNotLazy } from '../handles/lazy-results.js'
import type { Keeper } from '../keeper.js'
import { assertKnown } from '../known-options.js'
import { toKeptMs } from '../options.js'
import { type Lock, runAndRelease } from '../primitives/locks/lock.js'
import { acceptDeclaration } from '../primitives/once/not-done.js'
import { offerRun } from '../primitives/schedules/offered-run.js'
import { endAfter, SUCCESS } from '../primitives/schedules/run-end.js'
import { shutdownOf } from '../shutdown/closing-keeper.js'
import type { Duration } from '../time/durations.js'

export interface CronTaskOptions {
  /**
   * No other run starts for this long after the start of one. Choose more than the hosts' clock skew, and
   * less than the period.
   */
  readonly atLeast: Duration
}

/**
 * Wraps a task for a scheduler that runs on every host, such as node-cron, so that only one host runs it. The
 * task resolves with `null` on the other hosts, and during the keeper's `finishMs`. It rejects as
 * `keeper.withLock()` does. The cluster records each run.
 *
 * @throws RefusedError `INVALID` for invalid options
 */
export function cronTask<T>(
  keeper: Keeper,
  name: string,
  options: CronTaskOptions,
  work: (lock: Lock) => T | Promise<T>,
): () => Promise<T | null> {
  assertKnown(options, { atLeast: true })
  const atLeastMs = toKeptMs('atLeast', options.atLeast)
  return async () => {
    if (shutdownOf(keeper)?.phase === 'finishing') return null
    const run = offerRun(keeper, { name, atLeastMs })
    const held = await run.begin()
    if (held === null) return null
    // Records the outcome with `finish`, which also starts the release that `runAndRelease` waits for.
    const recorded = async (): Promise<T> => {
      try {
        const result = await work(held)
        assertNotLazy(result)
        void run.finish(held, SUCCESS)
        return result
      } catch (error) {
        void run.finish(held, endAfter(error, held, held.signal, acceptDeclaration(error)))
        throw error
      }
    }
    if (held.isAbortedByClose) void run.finish(held, 'notDone')
    return await runAndRelease(held, recorded)
  }
}
