/**
 * A map for a large number of entries. A Map that is full is rehashed as a whole, which takes a tenth of a second or
 * more for a million entries, and happens repeatedly while entries come and go. This one consists of small Maps, each
 * of which is rehashed in about a millisecond. Keys are hashed to them, so that they do not fill up at the same time.
 *
 * A client could choose its names so that all belong to one shard. A shard that grows too large is therefore sharded
 * again, by another hash. To find one name that stays with another at all levels takes days.
 */
import { ListMap } from './list-map.js'

const SHARDS = 256
/** A shard is a list until it has had more entries than this. */
const LIST_MAX = 12
/** Usual names fill a shard when there are a million of them. To shard it again takes up to 10 ms. */
const SHARD_MAX = 4_096
const LEVELS = 5

export class ShardedMap<K extends number | string, V> {
  readonly #level: number
  /** Created when they get their first entry. */
  readonly #shards = new Array<ListMap<K, V> | Map<K, V> | ShardedMap<K, V> | undefined>(SHARDS).fill(
    undefined,
  )
  #size = 0

  /** `level`: how often the entries have been sharded before. */
  constructor(level = 0) {
    this.#level = level
  }

  get size(): number {
    return this.#size
  }

  get(key: K): V | undefined {
    return this.#shards[placeOf(key, this.#level)]?.get(key)
  }

  set(key: K, value: V): void {
    const place = placeOf(key, this.#level)
    const shard = this.#shards[place] ?? new ListMap<K, V>()
    this.#shards[place] = shard
    const before = shard.size
    shard.set(key, value)
    this.#size += shard.size - before
    if (shard.size > LIST_MAX && shard instanceof ListMap) this.#shards[place] = shard.toMap()
    else if (shard.size > SHARD_MAX && shard instanceof Map && this.#level + 1 < LEVELS)
      this.#shards[place] = this.#split(shard)
  }

  delete(key: K): void {
    const shard = this.#shards[placeOf(key, this.#level)]
    if (shard === undefined) return
    const before = shard.size
    shard.delete(key)
    this.#size += shard.size - before
  }

  /** In no particular order. */
  *values(): IterableIterator<V> {
    for (const shard of this.#shards) if (shard !== undefined) yield* shard.values()
  }

  #split(shard: ReadonlyMap<K, V>): ShardedMap<K, V> {
    const shards = new ShardedMap<K, V>(this.#level + 1)
    for (const [key, value] of shard) shards.set(key, value)
    return shards
  }
}

function placeOf(key: number | string, level: number): number {
  const hash = typeof key === 'number' ? key : level === 0 ? hashOf(key) : fullHashOf(key, level)
  return finished(hash ^ (level * 0x9e3779b9)) % SHARDS
}

/**
 * Of a long name, the end is hashed, where numbers usually are, and as many characters before it, spread evenly: each
 * use of a name hashes it again.
 */
const HASHED_END = 64

function hashOf(text: string): number {
  const end = text.length - HASHED_END
  const step = Math.ceil(end / HASHED_END)
  let hash = text.length
  for (let i = 0; i < text.length; i += i < end ? step : 1)
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x5bd1e995)
  return hash
}

/** Of all characters. Names with the same hash at one level have different ones at the next. */
function fullHashOf(text: string, level: number): number {
  let hash = level
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x5bd1e995)
    hash ^= hash >>> 15
  }
  return hash
}

/** The finalizer of MurmurHash3: consecutive numbers get unrelated hashes. */
function finished(hash: number): number {
  let h = hash | 0
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return (h ^ (h >>> 16)) >>> 0
}
