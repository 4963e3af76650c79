import type { Keeper } from '../keeper.js'
import { assertKnown } from '../known-options.js'
import { toKeptMs } from '../options.js'
import { type Lock, runAndRelease } from '../primitives/locks/lock.js'
import { shutdownOf } from '../shutdown/closing-keeper.js'
import type { Duration } from '../time/durations.js'

export interface CronTaskOptions {
  /** No other run starts for this long after the start of one. More than the clocks of the hosts differ, and less than the period. */
  readonly atLeast: Duration
}

/**
 * Wraps a task for a scheduler that runs on every host, such as node-cron: one host runs it, and on the others it resolves with
 * `null`, as it does during the `finishMs` of its keeper. The task rejects as `keeper.withLock()` does.
 *
 * @throws RefusedError `INVALID` for invalid options
 */
export function cronTask<T>(
  keeper: Pick<Keeper, 'tryLock'>,
  name: string,
  options: CronTaskOptions,
  work: (lock: Lock) => T | Promise<T>,
): () => Promise<T | null> {
  assertKnown(options, { atLeast: true })
  const minHoldMs = toKeptMs('atLeast', options.atLeast)
  return async () => {
    if (shutdownOf(keeper)?.phase === 'finishing') return null
    const lock = await keeper.tryLock(name, { minHoldMs })
    return lock === null ? null : await runAndRelease(lock, work)
  }
}
