import { Inject } from '@nestjs/common'
import type { Keeper } from '../keeper.js'

/**
 * The injection token of the application's `Keeper`. A test overrides it with a client of `testCluster()`.
 */
export const KEEPER: unique symbol = Symbol.for('lockkeeper.keeper')

/** The keepers of the modules that have the option `borrow`. */
export const borrowingKeepers = new WeakSet<Keeper>()

/** Injects the `Keeper` into a constructor parameter or a property. */
export function InjectKeeper(): PropertyDecorator & ParameterDecorator {
  return Inject(KEEPER)
}

/**
 * Gives a keeper to the `@Lock` methods of an object that Nest does not construct: in a factory, or in a
 * test. Returns the object.
 */
export function withKeeper<T extends object>(instance: T, keeper: Keeper): T {
  return Object.assign(instance, { [KEEPER]: keeper })
}
