/**
 * A map for a large number of entries. A Map that is full is rehashed as a whole, which takes a tenth of a second or
 * more for a million entries, and happens repeatedly while entries come and go. This one consists of small Maps, each
 * of which is rehashed in about a millisecond. Keys are hashed to them, so that they do not fill up at the same time.
 *
 * The hash has a secret seed. Otherwise a client could choose keys that all belong to one shard, or that fill many
 * shards in the same log entry.
 */
import { ListMap } from './list-map.js'

const SHARDS = 256
/** A shard is a list until it has had more entries than this. */
const LIST_MAX = 12

export class ShardedMap<V> {
  readonly #seed: number
  /** Created when they get their first entry. */
  readonly #shards = new Array<ListMap<string, V> | Map<string, V> | undefined>(SHARDS).fill(undefined)
  #size = 0

  /** `seed`: 32 bits. */
  constructor(seed: number) {
    this.#seed = seed | 0
  }

  get size(): number {
    return this.#size
  }

  get(key: string): V | undefined {
    return this.#shards[this.#placeOf(key)]?.get(key)
  }

  set(key: string, value: V): void {
    const place = this.#placeOf(key)
    const shard = this.#shards[place] ?? new ListMap<string, V>()
    this.#shards[place] = shard
    const before = shard.size
    shard.set(key, value)
    this.#size += shard.size - before
    if (shard.size > LIST_MAX && shard instanceof ListMap) this.#shards[place] = shard.toMap()
  }

  delete(key: string): void {
    const shard = this.#shards[this.#placeOf(key)]
    if (shard === undefined) return
    const before = shard.size
    shard.delete(key)
    this.#size += shard.size - before
  }

  /** In an order that depends on the seed, and so differs between nodes. */
  *values(): IterableIterator<V> {
    for (const shard of this.#shards) if (shard !== undefined) yield* shard.values()
  }

  #placeOf(key: string): number {
    let hash = this.#seed
    for (let i = 0; i < key.length; i++) {
      hash = Math.imul(hash ^ key.charCodeAt(i), 0x5bd1e995)
      hash ^= hash >>> 15
    }
    return finished(hash) % SHARDS
  }
}

/** The finalizer of MurmurHash3: each bit of the result depends on all bits of the hash. */
function finished(hash: number): number {
  let h = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return (h ^ (h >>> 16)) >>> 0
}
