/** Pages are small, so that rehashing one takes only a few microseconds. */
const PAGE_SIZE = 512

/**
 * A map for whole numbers that lie close together and are mostly small. It keeps one Map for every 512
 * numbers, to avoid pauses: a large Map is rehashed as a whole, and one log entry could trigger that for many
 * sessions or queues at once.
 */
export class PagedMap<V> {
  readonly #first = new Map<number, V>()
  /**
   * The pages after the first, by page number. Undefined while there are none, because most sessions need
   * only the first page.
   */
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

  delete(number: number): boolean {
    const page = this.#pageOf(number)
    if (!page?.delete(number)) return false
    this.#size--
    if (page.size === 0) this.#others?.delete(Math.floor(number / PAGE_SIZE))
    if (this.#others?.size === 0) this.#others = undefined
    return true
  }

  /** Removes the page with the greatest numbers, and returns its values in no particular order. */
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

  /** Yields the values in no particular order. */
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
