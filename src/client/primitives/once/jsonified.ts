/** What JSON leaves out of an object, and replaces with null in an array. */
type NotJson = undefined | symbol | ((...args: never[]) => unknown)

/**
 * The type of `JSON.parse(JSON.stringify(value))`: a `Date` is a string, methods are gone, and a `Map` or
 * `Set` is empty.
 */
export type Jsonified<T> = unknown extends T
  ? T
  : T extends { toJSON(): infer Json }
    ? Jsonified<Json>
    : T extends string | number | boolean | null | undefined
      ? T
      : T extends NotJson
        ? undefined
        : T extends ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>
          ? Record<string, never>
          : T extends readonly unknown[]
            ? JsonifiedArray<T>
            : T extends object
              ? {
                  [K in keyof T as [T[K]] extends [NotJson]
                    ? unknown extends T[K]
                      ? K
                      : never
                    : K]: Jsonified<T[K]>
                }
              : Exclude<T, bigint>

/**
 * Only tuples use a mapped type, because the compiler expands a mapped array eagerly, which never ends for a
 * recursive type.
 */
type JsonifiedArray<T extends readonly unknown[]> = number extends T['length']
  ? JsonifiedElement<T[number]>[]
  : { [K in keyof T]: JsonifiedElement<T[K]> }

type JsonifiedElement<T> = T extends NotJson ? null : Jsonified<T>
