import { LockkeeperError } from '../errors.js'
import { toNames } from '../handles/claim-options.js'
import type { Keeper } from '../keeper.js'
import type { LockOptions } from '../primitives/locks/lock.js'
import { borrowingKeepers, InjectKeeper, KEEPER } from './keeper-token.js'
import { borrowOrLock } from './locked-call.js'

type LockNames = string | readonly string[]

export interface LockDecoratorOptions extends Omit<LockOptions, 'ifAvailable'> {
  /**
   * Uses the lock of the decorated method that has started the call, without proof that this method awaits it. If it does not, both run at
   * the same time, with one token. By default the module's `borrow` applies.
   */
  readonly borrow?: boolean
}

/** Compiles only on methods that return a promise: an Observable would do its work after the release. */
type AsyncMethodDecorator = <Method extends (...args: never[]) => Promise<unknown>>(
  prototype: object,
  key: string | symbol,
  descriptor: TypedPropertyDescriptor<Method>,
) => void

/**
 * Runs each call of a method in `keeper.withLock()`, and rejects as that does. The method finds its lock with `assertHeld()`. On an object
 * without a keeper, the method does not run, and rejects with a `LockkeeperError` `NOT_CONNECTED`. If a method that has `@Lock`,
 * `@Scheduled` or `@Elected` with the same name awaits the call, it runs under the lock of that method.
 *
 * @param names the name or names, or a function that derives them from the arguments of the call
 */
export function Lock(
  names: LockNames | ((...args: never[]) => LockNames),
  { borrow, ...options }: LockDecoratorOptions = {},
): AsyncMethodDecorator {
  return (prototype, key, descriptor) => {
    const method = descriptor.value!
    const where = `${prototype.constructor.name}.${String(key)}()`
    async function locked(this: { [KEEPER]?: Keeper } | undefined, ...args: never[]): Promise<unknown> {
      const keeper = this?.[KEEPER]
      if (keeper === undefined)
        throw new LockkeeperError(
          'NOT_CONNECTED',
          `${where} has @Lock, but its object has no keeper; let Nest construct the object, or pass it to withKeeper()`,
        )
      const wanted = toNames(typeof names === 'function' ? names(...args) : names)
      return await borrowOrLock({
        where,
        keeper,
        names: wanted,
        options,
        borrow: borrow ?? borrowingKeepers.has(keeper),
        work: () => method.apply(this, args),
      })
    }
    // Nest keeps routes, guards and the like on the function, where the decorators below this one have put them.
    for (const name of Reflect.getOwnMetadataKeys(method))
      Reflect.defineMetadata(name, Reflect.getOwnMetadata(name, method), locked)
    descriptor.value = Object.defineProperty(locked, 'name', { value: method.name }) as typeof method
    // As a property, so that it works in every scope, and for several applications in one process.
    InjectKeeper()(prototype, KEEPER)
  }
}
