import { LockkeeperError } from '../errors.js'
import { toNames } from '../handles/claim-options.js'
import type { Keeper } from '../keeper.js'
import type { LockOptions } from '../primitives/locks/lock.js'
import { borrowingKeepers, InjectKeeper, KEEPER } from './keeper-token.js'
import { borrowOrLock } from './locked-call.js'

type LockNames = string | readonly string[]

export interface LockDecoratorOptions extends Omit<LockOptions, 'ifAvailable'> {
  /**
   * If true, the call shares the lock of the decorated method that started it, even if that method does not
   * await it. Both may then run at the same time with one token. Defaults to the module's `borrow`.
   */
  readonly borrow?: boolean
}

/** Accepts only methods that return a promise, because an Observable would do its work after the release. */
type AsyncMethodDecorator = <Method extends (...args: never[]) => Promise<unknown>>(
  prototype: object,
  key: string | symbol,
  descriptor: TypedPropertyDescriptor<Method>,
) => void

/**
 * Runs each call of a method in `keeper.withLock()`, and rejects as `withLock()` does. The method gets its
 * lock from `assertHeld()`. On an object without a keeper, the call rejects with a `LockkeeperError`
 * `NOT_CONNECTED`. If a `@Lock`, `@Scheduled` or `@Elected` method holds the same name and awaits the call,
 * the call runs under that method's lock.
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
    // Copy the metadata, such as routes and guards, that other decorators have put on the original function.
    for (const name of Reflect.getOwnMetadataKeys(method))
      Reflect.defineMetadata(name, Reflect.getOwnMetadata(name, method), locked)
    descriptor.value = Object.defineProperty(locked, 'name', { value: method.name }) as typeof method
    // Inject the keeper as a property, which works in every scope, and with several applications in one
    // process.
    InjectKeeper()(prototype, KEEPER)
  }
}
