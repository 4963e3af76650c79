import { assert } from '../../raft/assert.js'

/** The links of an item in a `LinkedList`. Only that list may write them. */
export interface Linked<T> {
  previous: T | undefined
  next: T | undefined
}

/**
 * An intrusive linked list: the items hold the links, so an item can be in only one list. Unlike a Set, it is
 * never rehashed, and finds its first item without skipping deleted entries.
 *
 * It also keeps no removed item alive. When V8 rehashes a long-lived Set or Map, the discarded table retains
 * its items until the next full garbage collection.
 */
export class LinkedList<T extends Linked<T>> {
  #first: T | undefined
  #last: T | undefined
  #size = 0

  get size(): number {
    return this.#size
  }

  get oldest(): T | undefined {
    return this.#first
  }

  /** The item must not be in another list. */
  has(item: T): boolean {
    return item.previous !== undefined || item === this.#first
  }

  /** The item must not be in a list. */
  append(item: T): void {
    item.previous = this.#last
    if (this.#last === undefined) this.#first = item
    else this.#last.next = item
    this.#last = item
    this.#size++
  }

  remove(item: T): void {
    assert(this.has(item), 'an item is removed only from its own list')
    const { previous, next } = item
    // Unlink the item: as garbage in the old generation, it would keep a chain of its neighbours alive.
    item.previous = undefined
    item.next = undefined
    if (previous === undefined) this.#first = next
    else previous.next = next
    if (next === undefined) this.#last = previous
    else next.previous = previous
    this.#size--
  }

  /** No item may be removed during the iteration. */
  *[Symbol.iterator](): Generator<T, void> {
    for (let item = this.#first; item !== undefined; item = item.next) yield item
  }
}
