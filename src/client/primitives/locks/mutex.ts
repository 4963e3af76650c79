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

/** Such as the id of an order. */
export type MutexKey = string | number | bigint

/** One lock for each key, named prefix + key, all with the same options. A key that is not in use costs nothing. */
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

  /** As `keeper.withLock()`. */
  async run<T>(key: MutexKey, work: (lock: Lock) => T | Promise<T>): Promise<T> {
    return await runAndRelease(await waitForLock(this.#context, this.#nameOf(key), this.#options), work)
  }

  /** The same, but resolves with `null` and skips the work if the key is taken: now, or still after `waitMs`. */
  async tryRun<T>(key: MutexKey, work: (lock: Lock) => T | Promise<T>): Promise<T | null> {
    const lock = await tryLock(this.#context, this.#nameOf(key), this.#options)
    return lock === null ? null : await runAndRelease(lock, work)
  }

  /** Returns `work` as a function that runs under the lock for the key of its arguments. `assertHeld()` gives it the token. */
  wrap<Args extends unknown[], T>(
    work: (...args: Args) => T | Promise<T>,
    keyOf: (...args: Args) => MutexKey,
  ): (...args: Args) => Promise<T> {
    return async (...args) => await this.run(keyOf(...args), () => work(...args))
  }

  /** A missing id must not become the lock "orders/undefined". */
  #nameOf(key: MutexKey): string {
    if (typeof key === 'string' || typeof key === 'bigint' || Number.isFinite(key)) return this.#prefix + key
    throw new RefusedError('INVALID', `the key is ${String(key)}; give a string or a number`)
  }
}
