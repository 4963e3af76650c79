/**
 * Divides all names into ranges, numbered in the order of code units, so that the names with any of some prefixes are whole
 * ranges. A name is then compared with prefixes in one search, however many roles have rules about them.
 */
export class NameRanges {
  /** Where the ranges from 1 on begin. */
  readonly #starts: readonly string[]
  readonly #byStart = new Map<string, number>()

  constructor(prefixes: readonly string[]) {
    this.#starts = [...new Set([...prefixes, ...prefixes.flatMap((prefix) => endOf(prefix) ?? [])])].sort()
    for (const [index, start] of this.#starts.entries()) this.#byStart.set(start, index + 1)
  }

  rangeOf(name: string): number {
    return countUpTo(this.#starts, name)
  }

  /** The first name of a range from 1 on. Undefined if there is no such range. */
  startOf(range: number): string | undefined {
    return this.#starts[range - 1]
  }

  /** The first range of one of the prefixes, and the first one after them. */
  spanOf(prefix: string): { readonly from: number; readonly to: number } {
    const end = endOf(prefix)
    const to = end === undefined ? this.#starts.length + 1 : this.#byStart.get(end)!
    return { from: this.#byStart.get(prefix)!, to }
  }
}

/** The first text that comes after all those with this prefix. Undefined: there is none. */
function endOf(prefix: string): string | undefined {
  for (let last = prefix.length - 1; last >= 0; last--) {
    const unit = prefix.charCodeAt(last)
    if (unit < 0xffff) return prefix.slice(0, last) + String.fromCharCode(unit + 1)
  }
  return undefined
}

/** The number of items that are not greater than this one. */
export function countUpTo<T extends string | number>(ascending: readonly T[], item: T): number {
  let low = 0
  let high = ascending.length
  while (low < high) {
    const middle = (low + high) >> 1
    if (ascending[middle]! <= item) low = middle + 1
    else high = middle
  }
  return low
}
