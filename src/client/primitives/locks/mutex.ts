import { RefusedError } from '../../errors.js'
import { assertText } from '../../handles/claim-options.js'
import { assertKnown } from '../../known-options.js'
import type { ClientContext } from '../context.js'
import {
  LOCK_OPTIONS,
  type Lock,
  runAndRelease,
  tryLock,
  type WaitingLockOptions,
  waitForLock,
} from './lock.js'

/** The key of a `Mutex` lock, such as an order id. */
export type MutexKey = string | number | bigint

/** Provides one lock per key, named prefix + key, all with the same options. An unused key costs nothing. */
export class Mutex {
  readonly #context: ClientContext
  readonly #prefix: string
  readonly #options: WaitingLockOptions

  constructor(context: ClientContext, prefix: string, options: WaitingLockOptions) {
    assertText('a prefix', prefix)
    assertKnown(options, LOCK_OPTIONS)
    this.#context = context
    this.#prefix = prefix
    this.#options = options
  }

  /** Runs `work` under the lock for `key`, as `keeper.withLock()` does. */
  async run<T>(key: MutexKey, work: (lock: Lock) => T | Promise<T>): Promise<T> {
    return await runAndRelease(await waitForLock(this.#context, this.#nameOf(key), this.#options), work)
  }

  /**
   * Like `run()`, but skips the work and resolves with `null` if the key is taken. It waits for up to
   * `waitMs`, if that is set.
   */
  async tryRun<T>(key: MutexKey, work: (lock: Lock) => T | Promise<T>): Promise<T | null> {
    const lock = await tryLock(this.#context, this.#nameOf(key), this.#options)
    return lock === null ? null : await runAndRelease(lock, work)
  }

  /**
   * Wraps `work` so that each call runs under the lock for `keyOf(...args)`. The work gets the token from
   * `assertHeld()`.
   */
  wrap<Args extends unknown[], T>(
    work: (...args: Args) => T | Promise<T>,
    keyOf: (...args: Args) => MutexKey,
  ): (...args: Args) => Promise<T> {
    return async (...args) => await this.run(keyOf(...args), () => work(...args))
  }

  /** Refuses other types, so that a missing id does not become the lock "orders/undefined". */
  #nameOf(key: MutexKey): string {
    if (typeof key === 'string' || typeof key === 'bigint' || Number.isFinite(key)) return this.#prefix + key
    throw new RefusedError('INVALID', `the key is ${String(key)}; give a string or a number`)
  }
}
