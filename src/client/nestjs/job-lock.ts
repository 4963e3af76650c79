/** A job holds the lock on its name. A `@Lock` method with that name would wait for it for ever, so the job shares its lock. */
import type { Keeper } from '../keeper.js'
import { type CurrentLock, currentLock, runInLockContext, toCurrentLock } from '../work/lock-context.js'
import { thrownByWork } from '../work/outcome.js'

/** The lock of a job in progress. The calls that share it run one at a time, and the job ends after them. */
class JobLock {
  readonly keeper: Keeper
  readonly #lock: CurrentLock
  /** The newest call. Never rejects. */
  #last: Promise<unknown> = Promise.resolve()

  constructor(keeper: Keeper, lock: CurrentLock) {
    this.keeper = keeper
    this.#lock = lock
  }

  get name(): string {
    return this.#lock.name
  }

  run<T>(work: () => Promise<T>): Promise<T> {
    const call = this.#last.then(async () => {
      this.#lock.assertHeld()
      try {
        return await runInLockContext(toCurrentLock(this.#lock), work)
      } catch (error) {
        throw thrownByWork(error)
      }
    })
    this.#last = call.catch(() => undefined)
    return call
  }

  /** Waits for all calls, also for those that come meanwhile, and then takes no more. */
  async end(): Promise<void> {
    for (let last: unknown; last !== this.#last; ) {
      last = this.#last
      await last
    }
    jobLocks.delete(this.#lock)
  }
}

const jobLocks = new WeakMap<CurrentLock, JobLock>()

/** Runs `work` so that the `@Lock` methods that it calls share `held`. */
export async function runAsJob(
  keeper: Keeper,
  held: CurrentLock,
  work: (lock: CurrentLock) => unknown,
): Promise<void> {
  const lock = toCurrentLock(held)
  const jobLock = new JobLock(keeper, lock)
  jobLocks.set(lock, jobLock)
  try {
    await runInLockContext(lock, work)
  } finally {
    await jobLock.end()
  }
}

/** The lock of the job that the caller runs in, if it is on one of these names. */
export function jobLockOn(keeper: Keeper, names: readonly string[]): JobLock | undefined {
  return names
    .map((name) => currentLock(name))
    .map((lock) => lock && jobLocks.get(lock))
    .find((jobLock) => jobLock?.keeper === keeper)
}
