/**
 * Jobs and `@Lock` methods lend their locks to the calls that they await. Otherwise a `@Lock` method would
 * wait forever for a name that its caller holds.
 */

import { type CurrentLock, enclosingLocks, runInLockContext, toCurrentLock } from '../handles/lock-context.js'
import type { Keeper } from '../keeper.js'
import type { ScheduledRun } from '../primitives/schedules/scheduled-job.js'
import { AwaitingFrame } from './awaiting.js'

const lentLocks = new WeakMap<CurrentLock, LentLock>()

/** A lock that calls can borrow, one at a time. The lender waits for all borrowers before it ends. */
export class LentLock {
  readonly keeper: Keeper
  readonly lock: CurrentLock
  readonly isShared: boolean
  readonly frame = new AwaitingFrame()
  #last = Promise.resolve()

  constructor(keeper: Keeper, lock: CurrentLock, isShared: boolean) {
    this.keeper = keeper
    this.lock = lock
    this.isShared = isShared
  }

  /**
   * Returns the lent locks on these names that enclose the running code, sorted by name and then innermost
   * first. The fixed order keeps two borrowers from deadlocking.
   */
  static originsOf(keeper: Keeper, names: readonly string[]): LentLock[] {
    const all = enclosingLocks().flatMap((lock) => lentLocks.get(lock) ?? [])
    return [...names]
      .sort()
      .flatMap((name) => all.filter((each) => each.keeper === keeper && each.lock.names.includes(name)))
  }

  async lendDuring(work: (lock: CurrentLock) => unknown): Promise<unknown> {
    lentLocks.set(this.lock, this)
    try {
      return await this.frame.run(() => runInLockContext(this.lock, work))
    } finally {
      // Loop, because more borrowers may arrive during the wait.
      for (let last: unknown; last !== this.#last;) {
        last = this.#last
        await last
      }
      lentLocks.delete(this.lock)
    }
  }

  /** Resolves when all earlier borrowers have finished. Dispose of the result to admit the next. */
  takeTurn(): Promise<Disposable> {
    const earlier = this.#last
    return new Promise((begin) => {
      this.#last = new Promise((end) => earlier.then(() => begin({ [Symbol.dispose]: end })))
    })
  }
}

/** Runs `work` so that the `@Lock` methods that it awaits borrow `held`. */
export async function runAsJob(
  keeper: Keeper,
  held: ScheduledRun,
  work: (lock: CurrentLock) => unknown,
): Promise<void> {
  const run = { ...toCurrentLock(held), ...(held.due && { due: held.due }) }
  await new LentLock(keeper, run, false).lendDuring(work)
}
