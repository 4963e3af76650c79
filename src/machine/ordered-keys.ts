/** Keys of one chunk. A fuller one is split in two. */
const CHUNK_MAX = 512
/** Changes that are sorted in at once, which takes one or two microseconds each. */
const CHANGED_MAX = 1_024

/**
 * The keys of a map in ascending order, so that reading a page takes time for that page only. Keys change far more
 * often than they are read in order. So changes are only noted, and sorted in when somebody reads, or when there are
 * many. A key that has come and gone by then is never sorted.
 */
export class OrderedKeys<K extends number | string> {
  readonly #changedMax: number
  /** Sorted, and each sorted. None is empty. */
  readonly #chunks: K[][] = []
  /** Whether the chunks are wrong about a key. */
  readonly #changed = new Map<K, boolean>()

  /** `changedMax`: this many changes are sorted in at once. */
  constructor(changedMax = CHANGED_MAX) {
    this.#changedMax = changedMax
  }

  /** Adds the key, or removes it if it is there. */
  toggle(key: K): void {
    this.#changed.set(key, !this.#changed.get(key))
    if (this.#changed.size >= this.#changedMax) this.#applyChanges()
  }

  /** The keys from `first` on, in order. The map must not change during the iteration. */
  *from(first: K): Generator<K, void> {
    this.#applyChanges()
    let chunk = this.#chunkOf(first)
    let index = lowerBound(this.#chunks[chunk] ?? [], (key) => key < first)
    for (; chunk < this.#chunks.length; chunk++, index = 0) {
      const keys = this.#chunks[chunk]!
      for (; index < keys.length; index++) yield keys[index]!
    }
  }

  #applyChanges(): void {
    for (const [key, isChanged] of this.#changed) if (isChanged) this.#apply(key)
    this.#changed.clear()
  }

  #apply(key: K): void {
    const at = this.#chunkOf(key)
    const keys = this.#chunks[at] ?? []
    const index = lowerBound(keys, (each) => each < key)
    if (keys[index] !== key) this.#insert(at, keys, index, key)
    else if (keys.length === 1) this.#chunks.splice(at, 1)
    else keys.splice(index, 1)
  }

  #insert(at: number, keys: K[], index: number, key: K): void {
    if (keys.length === 0) this.#chunks.push(keys)
    keys.splice(index, 0, key)
    if (keys.length > CHUNK_MAX) this.#chunks.splice(at + 1, 0, keys.splice(CHUNK_MAX / 2))
  }

  /** The chunk that has the key, or would have it: the last one that does not begin after it. */
  #chunkOf(key: K): number {
    return Math.max(0, lowerBound(this.#chunks, (keys) => keys[0]! <= key) - 1)
  }
}

/** The number of items for which `isBefore` holds. They must come before all others. */
function lowerBound<T>(items: readonly T[], isBefore: (item: T) => boolean): number {
  let low = 0
  let high = items.length
  while (low < high) {
    const middle = (low + high) >> 1
    if (isBefore(items[middle]!)) low = middle + 1
    else high = middle
  }
  return low
}
