interface ListEntry<K, V> {
  readonly key: K
  value: V
  next: ListEntry<K, V> | undefined
}

/**
 * A map for a handful of entries that come and go, in the order in which they were added. A Map of that size allocates a new table
 * after every few changes, and its old tables keep deleted values alive until the next full garbage collection.
 */
export class ListMap<K, V> {
  #first: ListEntry<K, V> | undefined
  #size = 0

  get size(): number {
    return this.#size
  }

  get(key: K): V | undefined {
    let entry = this.#first
    while (entry !== undefined && entry.key !== key) entry = entry.next
    return entry?.value
  }

  set(key: K, value: V): void {
    let last: ListEntry<K, V> | undefined
    for (let entry = this.#first; entry !== undefined; last = entry, entry = entry.next) {
      if (entry.key !== key) continue
      entry.value = value
      return
    }
    this.#link(last, { key, value, next: undefined })
    this.#size++
  }

  delete(key: K): void {
    let previous: ListEntry<K, V> | undefined
    for (let entry = this.#first; entry !== undefined; previous = entry, entry = entry.next) {
      if (entry.key !== key) continue
      this.#link(previous, entry.next)
      this.#size--
      return
    }
  }

  *values(): IterableIterator<V> {
    for (let entry = this.#first; entry !== undefined; entry = entry.next) yield entry.value
  }

  toMap(): Map<K, V> {
    const map = new Map<K, V>()
    for (let entry = this.#first; entry !== undefined; entry = entry.next) map.set(entry.key, entry.value)
    return map
  }

  #link(previous: ListEntry<K, V> | undefined, next: ListEntry<K, V> | undefined): void {
    if (previous === undefined) this.#first = next
    else previous.next = next
  }
}
