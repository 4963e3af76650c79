/**
 * A program may load several copies of this client: as CommonJS and as an ES module, in two versions, or in each layer of a bundler such
 * as Next.js. They recognize each other's objects by registered symbols, so the names that are given here must never change.
 */

/** Makes `instanceof` true for the instances of this class in every copy. Subclasses that don't call this keep the usual rule. */
export function shareClass(shared: { readonly prototype: object }, name: string): void {
  const brand = Symbol.for(`lockkeeper.class.${name}`)
  Object.defineProperty(shared.prototype, brand, { value: true })
  Object.defineProperty(shared, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      return this === shared
        ? brand in Object(value)
        : Function.prototype[Symbol.hasInstance].call(this, value)
    },
  })
}

/** Returns the value that the first copy has given for this name. */
export function shareValue<T>(name: string, value: T): T {
  const values = globalThis as Record<symbol, T | undefined>
  const key = Symbol.for(`lockkeeper.${name}`)
  values[key] ??= value
  return values[key]
}
