/** A Map with so few entries is rehashed within a few microseconds. */
const PAGE_SIZE = 512

/**
 * A map for whole numbers that are close to each other, of which small ones are the most frequent. A single Map is
 * rehashed as a whole when it is full, and one log entry can fill up those of many sessions or queues. This one has a
 * Map for each 512 numbers.
 */
export class PagedMap<V> {
  readonly #first = new Map<number, V>()
  /** By `number / PAGE_SIZE`, from 1. Undefined until there are any: most sessions need only the first page. */
  #others: Map<number, Map<number, V>> | undefined
  #size = 0

  get size(): number {
    return this.#size
  }

  get(number: number): V | undefined {
    return this.#pageOf(number)?.get(number)
  }

  set(number: number, value: V): void {
    const page = this.#pageOf(number) ?? this.#addPageOf(number)
    const before = page.size
    page.set(number, value)
    this.#size += page.size - before
  }

  /** Returns whether the number was there. */
  delete(number: number): boolean {
    const page = this.#pageOf(number)
    if (!page?.delete(number)) return false
    this.#size--
    if (page.size === 0) this.#others?.delete(Math.floor(number / PAGE_SIZE))
    if (this.#others?.size === 0) this.#others = undefined
    return true
  }

  /** Removes the page with the greatest numbers, and returns what was on it, in no particular order. */
  takeLastPage(): readonly V[] {
    const last = this.#others === undefined ? 0 : Math.max(...this.#others.keys())
    const page = this.#others?.get(last) ?? this.#first
    const values = [...page.values()]
    this.#size -= page.size
    if (page === this.#first) page.clear()
    else if (this.#others?.size === 1) this.#others = undefined
    else this.#others?.delete(last)
    return values
  }

  /** In no particular order. */
  *values(): Generator<V, void> {
    yield* this.#first.values()
    for (const page of this.#others?.values() ?? []) yield* page.values()
  }

  #pageOf(number: number): Map<number, V> | undefined {
    return number < PAGE_SIZE ? this.#first : this.#others?.get(Math.floor(number / PAGE_SIZE))
  }

  #addPageOf(number: number): Map<number, V> {
    const page = new Map<number, V>()
    this.#others ??= new Map()
    this.#others.set(Math.floor(number / PAGE_SIZE), page)
    return page
  }
}
