import { isDeepStrictEqual } from 'node:util'

/** The parts of a value by their paths: its leaves, and the size of each collection in it. */
type Parts = ReadonlyMap<string, unknown>

/** Learns which parts of a resource change with every write, such as a balance or the number of rows. */
export class ChangingParts {
  #paths: readonly string[] | undefined

  /** Learns from the resource's states before and after an uninterrupted write. */
  learn(before: unknown, after: unknown): void {
    const changed = changedPaths(before, after)
    this.#paths = this.#paths?.filter((path) => changed.includes(path)) ?? changed
  }

  /**
   * True if the second write lost the first one's update: it left unchanged a part that every write should
   * change.
   */
  showLostUpdate(before: unknown, afterFirst: unknown, afterSecond: unknown): boolean {
    const [first, second] = [changedPaths(before, afterFirst), changedPaths(afterFirst, afterSecond)]
    return (this.#paths ?? []).some((path) => first.includes(path) && !second.includes(path))
  }
}

function changedPaths(before: unknown, after: unknown): string[] {
  const [old, next] = [partsOf(before), partsOf(after)]
  const paths = new Set([...old.keys(), ...next.keys()])
  return [...paths].filter((path) => !isDeepStrictEqual(old.get(path), next.get(path)))
}

function partsOf(resource: unknown): Parts {
  const parts = new Map<string, unknown>()
  const visit = (value: unknown, path: string, parents: readonly unknown[]): void => {
    const entries = parents.includes(value) ? [] : entriesOf(value)
    if (entries === undefined) parts.set(path, value)
    // A string has a size too, because writes may append to it.
    const size = typeof value === 'string' ? value.length : entries?.length
    if (size !== undefined) parts.set(`${path}#`, size)
    for (const [key, child] of entries ?? [])
      visit(child, `${path}.${JSON.stringify(String(key))}`, [...parents, value])
  }
  visit(resource, '', [])
  return parts
}

/** Checks the tag instead of using `instanceof`, because test runners have their own built-in classes. */
function entriesOf(value: unknown): [unknown, unknown][] | undefined {
  const tag = Object.prototype.toString.call(value).slice(8, -1)
  if (tag === 'Map' || tag === 'Set') return [...(value as Map<unknown, unknown>).entries()]
  return tag === 'Object' || tag === 'Array' ? Object.entries(value as object) : undefined
}
