/**
 * A program may load several copies of this client: as CommonJS and as an ES module, in two versions, or
 * through a bundler. The copies recognize each other's objects by registered symbols, so the names passed to
 * these functions must never change.
 */

/**
 * Makes `instanceof` accept instances of this class from any copy of the client. Subclasses must opt in
 * separately.
 */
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

/** Returns one value per name for all copies of the client. The first copy to call this supplies it. */
export function shareValue<T>(name: string, value: T): T {
  const values = globalThis as Record<symbol, T | undefined>
  const key = Symbol.for(`lockkeeper.${name}`)
  values[key] ??= value
  return values[key]
}
