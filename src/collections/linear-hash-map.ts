/** Buckets are stored in pages, so that no array is copied when the map grows. */
const PAGE_SIZE = 256

/** The fields that a `LinearHashTable` needs in each entry. */
export interface HashEntry<E> {
  /** This must equal `hashOf(key)`. */
  readonly hash: number
  readonly key: string
  /** The next entry in the same bucket. Only the table writes this field. */
  next: E | undefined
}

interface MapEntry<V> extends HashEntry<MapEntry<V>> {
  value: V
}

type BucketPage<E> = (E | undefined)[]

/**
 * A map for millions of client-chosen keys, in which every operation takes expected constant time. It grows
 * by one bucket at a time (linear hashing, Litwin 1980), and keeps its buckets, 8 bytes each, when it
 * shrinks.
 *
 * A built-in Map is rehashed as a whole, which takes 100 ms for a million entries. Between rehashes it keeps
 * deleted entries, which slow down lookups in their bucket. So applying a log entry must not read a Map with
 * thousands of keys that clients add and delete.
 *
 * Lock names must not even pass through a small Map or Set. Node.js 26 would add them to its table of
 * interned strings, which is also rehashed as a whole, and is scanned in the pause of every full garbage
 * collection.
 */
export class LinearHashMap<V> {
  readonly #table: LinearHashTable<MapEntry<V>>

  /**
   * `seed` must be 32 secret bits. A client that knew them could choose keys that all fall into one bucket.
   */
  constructor(seed: number) {
    this.#table = new LinearHashTable(seed)
  }

  get size(): number {
    return this.#table.size
  }

  get(key: string): V | undefined {
    return this.#table.get(key)?.value
  }

  set(key: string, value: V): void {
    const hash = this.#table.hashOf(key)
    const known = this.#table.get(key, hash)
    if (known === undefined) this.#table.add({ hash, key, value, next: undefined })
    else known.value = value
  }

  delete(key: string): void {
    this.#table.delete(key)
  }

  *values(): Generator<V, void> {
    for (const { value } of this.#table.values()) yield value
  }
}

/**
 * The hash table behind `LinearHashMap`. Values that implement `HashEntry` can be stored in it directly,
 * which saves an object per value.
 */
export class LinearHashTable<E extends HashEntry<E>> {
  readonly #seed: number
  readonly #pages: BucketPage<E>[] = [newPage()]
  #buckets = PAGE_SIZE
  /** The smallest power of two that is at least `#buckets`. */
  #span = PAGE_SIZE
  #size = 0

  constructor(seed: number) {
    this.#seed = seed
  }

  get size(): number {
    return this.#size
  }

  hashOf(key: string): number {
    return hashOfKey(this.#seed, key)
  }

  get(key: string, hash = hashOfKey(this.#seed, key)): E | undefined {
    let entry = this.#firstIn(this.#bucketOf(hash))
    while (entry !== undefined && (entry.hash !== hash || entry.key !== key)) entry = entry.next
    return entry
  }

  /** The entry's key must not be in the table yet. */
  add(entry: E): void {
    this.#insert(entry)
    if (++this.#size > this.#buckets) this.#splitBucket()
  }

  delete(key: string): void {
    const hash = hashOfKey(this.#seed, key)
    const bucket = this.#bucketOf(hash)
    let previous: E | undefined
    for (let entry = this.#firstIn(bucket); entry !== undefined; previous = entry, entry = entry.next) {
      if (entry.hash !== hash || entry.key !== key) continue
      if (previous === undefined) this.#setFirst(bucket, entry.next)
      else previous.next = entry.next
      // Unlink the entry: the caller may keep it, and it must not keep the rest of its bucket alive.
      entry.next = undefined
      this.#size--
      return
    }
  }

  /**
   * The order depends on the seed, and so differs between nodes. The table must not change during the
   * iteration.
   */
  *values(): Generator<E, void> {
    for (const page of this.#pages)
      for (const first of page) for (let entry = first; entry !== undefined; entry = entry.next) yield entry
  }

  #insert(entry: E): void {
    const bucket = this.#bucketOf(entry.hash)
    entry.next = this.#firstIn(bucket)
    this.#setFirst(bucket, entry)
  }

  /**
   * Adds a bucket, and moves entries into it from the bucket that has the same number without the highest
   * bit.
   */
  #splitBucket(): void {
    const added = this.#buckets++
    if (added === this.#span) this.#span *= 2
    if (added % PAGE_SIZE === 0) this.#pages.push(newPage())
    const split = added - this.#span / 2
    let entry = this.#firstIn(split)
    this.#setFirst(split, undefined)
    while (entry !== undefined) {
      const { next } = entry
      this.#insert(entry)
      entry = next
    }
  }

  #bucketOf(hash: number): number {
    const bucket = hash & (this.#span - 1)
    return bucket < this.#buckets ? bucket : bucket - this.#span / 2
  }

  #firstIn(bucket: number): E | undefined {
    return this.#pages[Math.floor(bucket / PAGE_SIZE)]![bucket % PAGE_SIZE]
  }

  #setFirst(bucket: number, entry: E | undefined): void {
    this.#pages[Math.floor(bucket / PAGE_SIZE)]![bucket % PAGE_SIZE] = entry
  }
}

function newPage<E>(): BucketPage<E> {
  return new Array(PAGE_SIZE).fill(undefined)
}

/**
 * Returns a hash of 30 bits, which V8 stores without allocating. The last steps are the finalizer of
 * MurmurHash3.
 */
export function hashOfKey(seed: number, key: string): number {
  let hash = seed | 0
  for (let i = 0; i < key.length; i++) {
    hash = Math.imul(hash ^ key.charCodeAt(i), 0x5bd1e995)
    hash ^= hash >>> 15
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 2
}
