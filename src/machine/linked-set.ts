interface SetLink<T> {
  readonly item: T
  previous: SetLink<T> | undefined
  next: SetLink<T> | undefined
}

/**
 * A set in the order of insertion, whose first items can be read in constant time. A Set keeps deleted entries until it
 * is three quarters empty, and each iteration skips them again.
 */
export class LinkedSet<T> {
  readonly #links = new Map<T, SetLink<T>>()
  #first: SetLink<T> | undefined
  #last: SetLink<T> | undefined

  get size(): number {
    return this.#links.size
  }

  has(item: T): boolean {
    return this.#links.has(item)
  }

  /** The item must not be in the set. */
  add(item: T): void {
    const link = { item, previous: this.#last, next: undefined }
    this.#links.set(item, link)
    if (this.#last === undefined) this.#first = link
    else this.#last.next = link
    this.#last = link
  }

  /** Returns whether the item was in the set. */
  delete(item: T): boolean {
    const link = this.#links.get(item)
    if (link === undefined) return false
    const { previous, next } = link
    if (previous === undefined) this.#first = next
    else previous.next = next
    if (next === undefined) this.#last = previous
    else next.previous = previous
    return this.#links.delete(item)
  }

  /** The set must not change during the iteration. */
  *[Symbol.iterator](): Generator<T, void> {
    for (let link = this.#first; link !== undefined; link = link.next) yield link.item
  }
}
