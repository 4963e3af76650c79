export interface ListLink<T> {
  readonly item: T
  previous: ListLink<T> | undefined
  next: ListLink<T> | undefined
}

/**
 * Items in the order of insertion; the caller keeps their links. Unlike a Set, it is never rehashed, and its first items
 * are read in constant time: a Set keeps deleted entries until it is three quarters empty, and each iteration skips them.
 */
export class LinkedList<T> {
  #first: ListLink<T> | undefined
  #last: ListLink<T> | undefined
  #size = 0

  get size(): number {
    return this.#size
  }

  /** The link must not be in a list. */
  append(link: ListLink<T>): void {
    link.previous = this.#last
    if (this.#last === undefined) this.#first = link
    else this.#last.next = link
    this.#last = link
    this.#size++
  }

  /** The link must be in this list. */
  remove(link: ListLink<T>): void {
    const { previous, next } = link
    // As garbage in the old generation, it would keep its neighbours alive, and they theirs.
    link.previous = undefined
    link.next = undefined
    if (previous === undefined) this.#first = next
    else previous.next = next
    if (next === undefined) this.#last = previous
    else next.previous = previous
    this.#size--
  }

  /** The list must not change during the iteration. */
  *[Symbol.iterator](): Generator<T, void> {
    for (let link = this.#first; link !== undefined; link = link.next) yield link.item
  }
}
