/**
 * Divides all names into sorted, numbered ranges, so that each of the given prefixes covers only whole
 * ranges. Matching a name against all prefixes then takes a single binary search.
 */
export class NameRanges {
  /** The first name of each range, except range 0. */
  readonly #starts: readonly string[]
  readonly #byStart = new Map<string, number>()

  constructor(prefixes: readonly string[]) {
    this.#starts = [...new Set([...prefixes, ...prefixes.flatMap((prefix) => endOf(prefix) ?? [])])].sort()
    for (const [index, start] of this.#starts.entries()) this.#byStart.set(start, index + 1)
  }

  rangeOf(name: string): number {
    return countUpTo(this.#starts, name)
  }

  /** Returns the first name of the range, or undefined for range 0 and past the last range. */
  startOf(range: number): string | undefined {
    return this.#starts[range - 1]
  }

  /**
   * Returns the ranges that a prefix covers, with `to` exclusive. The prefix must be one of those passed to
   * the constructor.
   */
  spanOf(prefix: string): { readonly from: number; readonly to: number } {
    const end = endOf(prefix)
    const to = end === undefined ? this.#starts.length + 1 : this.#byStart.get(end)!
    return { from: this.#byStart.get(prefix)!, to }
  }
}

/**
 * Returns the smallest string that sorts after all strings with this prefix, or undefined if there is none.
 */
function endOf(prefix: string): string | undefined {
  for (let last = prefix.length - 1; last >= 0; last--) {
    const unit = prefix.charCodeAt(last)
    if (unit < 0xffff) return prefix.slice(0, last) + String.fromCharCode(unit + 1)
  }
  return undefined
}

/** Returns the number of elements that are less than or equal to `item`. */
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
