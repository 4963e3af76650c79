import { LockkeeperError } from '../errors.js'
import type { Keeper } from '../keeper.js'
import { toNames } from '../primitives/claim-options.js'
import type { LockOptions } from '../primitives/locks/lock.js'
import { jobLockOn } from './job-lock.js'
import { InjectKeeper, KEEPER } from './keeper-token.js'

type LockNames = string | readonly string[]

/** Compiles only on methods that return a promise: an Observable would do its work after the release. */
type AsyncMethodDecorator = <Method extends (...args: never[]) => Promise<unknown>>(
  prototype: object,
  key: string | symbol,
  descriptor: TypedPropertyDescriptor<Method>,
) => void

/**
 * Runs each call of a method in `keeper.withLock()`, and rejects as that does. The method finds its lock with `assertHeld()`. On an object
 * without a keeper, the method does not run, and rejects with a `LockkeeperError` `NOT_CONNECTED`. Within a job of `@Scheduled` or
 * `@Elected` with the same name, it runs under the lock of that job.
 *
 * @param names the name or names, or a function that derives them from the arguments of the call
 */
export function Lock(
  names: LockNames | ((...args: never[]) => LockNames),
  options: Omit<LockOptions, 'ifAvailable'> = {},
): AsyncMethodDecorator {
  return (prototype, key, descriptor) => {
    const method = descriptor.value!
    async function locked(this: { [KEEPER]?: Keeper } | undefined, ...args: never[]): Promise<unknown> {
      const keeper = this?.[KEEPER]
      if (keeper === undefined)
        throw new LockkeeperError(
          'NOT_CONNECTED',
          `${prototype.constructor.name}.${String(key)}() has @Lock, but its object has no keeper; let Nest construct the object, or pass it to withKeeper()`,
        )
      const wanted = toNames(typeof names === 'function' ? names(...args) : names)
      const call = (): Promise<unknown> => method.apply(this, args)
      const jobLock = jobLockOn(keeper, wanted)
      if (jobLock === undefined) return await keeper.withLock(wanted, options, call)
      const others = wanted.filter((name) => name !== jobLock.name)
      return await jobLock.run(others.length === 0 ? call : () => keeper.withLock(others, options, call))
    }
    // Nest keeps routes, guards and the like on the function, where the decorators below this one have put them.
    for (const name of Reflect.getOwnMetadataKeys(method))
      Reflect.defineMetadata(name, Reflect.getOwnMetadata(name, method), locked)
    descriptor.value = Object.defineProperty(locked, 'name', { value: method.name }) as typeof method
    // As a property, so that it works in every scope, and for several applications in one process.
    InjectKeeper()(prototype, KEEPER)
  }
}
