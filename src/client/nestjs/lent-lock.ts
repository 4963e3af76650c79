/** A `@Lock` method would wait for ever for a name that its caller holds. So jobs and `@Lock` methods lend their locks to what they call. */
import { DeadlockError, quote } from '../errors.js'
import type { Keeper } from '../keeper.js'
import type { LockOptions } from '../primitives/locks/lock.js'
import { type CurrentLock, currentLock, runInLockContext, toCurrentLock } from '../work/lock-context.js'
import { thrownByWork } from '../work/outcome.js'

const lentLocks = new WeakMap<CurrentLock, LentLock>()

/** The calls that borrow a lock run one at a time, and the lender ends after them. */
class LentLock {
  readonly keeper: Keeper
  readonly lock: CurrentLock
  readonly isShared: boolean
  /** The newest call. Never rejects. */
  #last: Promise<unknown> = Promise.resolve()

  constructor(keeper: Keeper, lock: CurrentLock, isShared: boolean) {
    this.keeper = keeper
    this.lock = lock
    this.isShared = isShared
  }

  async lendDuring(work: (lock: CurrentLock) => unknown): Promise<unknown> {
    lentLocks.set(this.lock, this)
    try {
      return await runInLockContext(this.lock, work)
    } finally {
      // More calls may come meanwhile.
      for (let last: unknown; last !== this.#last; ) {
        last = this.#last
        await last
      }
      lentLocks.delete(this.lock)
    }
  }

  borrow(work: () => Promise<unknown>): Promise<unknown> {
    const call = this.#last.then(async () => {
      this.lock.assertHeld()
      try {
        return await new LentLock(this.keeper, toCurrentLock(this.lock), this.isShared).lendDuring(work)
      } catch (error) {
        throw thrownByWork(error)
      }
    })
    this.#last = call.catch(() => undefined)
    return call
  }
}

/** Runs `work` so that the `@Lock` methods that it calls borrow `held`. */
export async function runAsJob(
  keeper: Keeper,
  held: CurrentLock,
  work: (lock: CurrentLock) => unknown,
): Promise<void> {
  await new LentLock(keeper, toCurrentLock(held), false).lendDuring(work)
}

/** Borrows the names that the caller holds, acquires the others, and runs `work`. */
export async function borrowOrLock(
  keeper: Keeper,
  names: readonly string[],
  options: Omit<LockOptions, 'ifAvailable'>,
  work: () => Promise<unknown>,
): Promise<unknown> {
  const isShared = options.mode === 'shared'
  // The fixed order keeps two calls from each borrowing what the other waits for.
  const lent = [...names]
    .sort()
    .map((name) => currentLock(name))
    .map((lock) => lock && lentLocks.get(lock))
    .find((each) => each?.keeper === keeper)
  if (lent === undefined)
    return await keeper.withLock(names, options, (lock) =>
      new LentLock(keeper, lock, isShared).lendDuring(work),
    )
  if (lent.isShared && !isShared)
    throw new DeadlockError(
      `an exclusive @Lock would wait for its caller, which shares ${quote(lent.lock.names)}; make the lock of the caller exclusive`,
    )
  const others = names.filter((name) => !lent.lock.names.includes(name))
  return await lent.borrow(others.length === 0 ? work : () => borrowOrLock(keeper, others, options, work))
}
