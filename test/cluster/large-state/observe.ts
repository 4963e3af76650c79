type Method = (...args: never[]) => unknown

/** Calls `before` whenever the method is called. If that returns a function, it gets the result of the method. */
export function observe<Key extends string, Target extends Record<Key, Method>>(
  target: Target,
  key: Key,
  before: (
    this: Target,
    ...args: Parameters<Target[Key]>
  ) => ((result: ReturnType<Target[Key]>) => void) | undefined,
): void {
  const method = target[key]
  target[key] = function (this: Target, ...args: Parameters<Target[Key]>) {
    const after = before.apply(this, args)
    const result = method.apply(this, args) as ReturnType<Target[Key]>
    after?.(result)
    return result
  } as Target[Key]
}
