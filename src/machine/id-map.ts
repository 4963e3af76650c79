import { assert } from '../../raft/assert.js'

const CHUNK_MAX = 128

interface IdChunk<V> {
  /** Ascending. */
  readonly ids: number[]
  /** Undefined where the id was deleted. */
  readonly values: (V | undefined)[]
  /** Of the values that were not deleted. */
  size: number
}

/**
 * A map for ids that come from a counter, in their order. Ids that are added or deleted one after the other are next to
 * each other in memory, where a hash table of a million entries would miss the processor's cache for each of them.
 *
 * The ids are in chunks, of which the last one is being filled. Any two others that follow each other have more than
 * half a chunk of values together, so memory depends on the size of the map, and not on how many ids it has had.
 */
export class IdMap<V extends object> {
  readonly #chunks: IdChunk<V>[] = [newChunk()]
  /** For each chunk, the smallest id that belongs to it. */
  readonly #starts: number[] = [0]
  #size = 0

  get size(): number {
    return this.#size
  }

  get(id: number): V | undefined {
    const { ids, values } = this.#chunks[lastUpTo(this.#starts, id)]!
    const index = lastUpTo(ids, id)
    return ids[index] === id ? values[index] : undefined
  }

  /** `id` must be greater than all that were added before. */
  add(id: number, value: V): void {
    const last = this.#chunks.at(-1)!
    assert(id > (last.ids.at(-1) ?? 0), 'ids are added in ascending order', { id })
    append(last.ids.length < CHUNK_MAX ? last : this.#beginChunk(id), id, value)
    this.#size++
  }

  delete(id: number): void {
    const at = lastUpTo(this.#starts, id)
    const chunk = this.#chunks[at]!
    const index = lastUpTo(chunk.ids, id)
    if (chunk.ids[index] !== id || chunk.values[index] === undefined) return
    chunk.values[index] = undefined
    chunk.size--
    this.#size--
    this.#mergeIfSparse(at)
    this.#mergeIfSparse(at - 1)
  }

  /** Those with the id `first` or a greater one, by id. The map must not change during the iteration. */
  *values(first = 0): Generator<V, void> {
    for (let at = lastUpTo(this.#starts, first); at < this.#chunks.length; at++) {
      const { ids, values } = this.#chunks[at]!
      for (const [index, value] of values.entries())
        if (value !== undefined && ids[index]! >= first) yield value
    }
  }

  #beginChunk(start: number): IdChunk<V> {
    const chunk = newChunk<V>()
    this.#chunks.push(chunk)
    this.#starts.push(start)
    this.#mergeIfSparse(this.#chunks.length - 3)
    return chunk
  }

  /** Merges the chunk at this index with the next, if both are filled and half a chunk is enough for their values. */
  #mergeIfSparse(at: number): void {
    const chunks = this.#chunks
    if (at < 0 || at + 2 >= chunks.length || chunks[at]!.size + chunks[at + 1]!.size > CHUNK_MAX / 2) return
    const merged = newChunk<V>()
    for (const { ids, values } of chunks.slice(at, at + 2))
      values.forEach((value, index) => {
        if (value !== undefined) append(merged, ids[index]!, value)
      })
    chunks.splice(at, 2, merged)
    this.#starts.splice(at + 1, 1)
  }
}

function newChunk<V>(): IdChunk<V> {
  return { ids: [], values: [], size: 0 }
}

function append<V>(chunk: IdChunk<V>, id: number, value: V): void {
  chunk.ids.push(id)
  chunk.values.push(value)
  chunk.size++
}

/** The index of the last number that is not greater than `max`; 0 if there is none. */
function lastUpTo(ascending: readonly number[], max: number): number {
  let low = 0
  let high = ascending.length - 1
  while (low < high) {
    const middle = (low + high + 1) >> 1
    if (ascending[middle]! <= max) low = middle
    else high = middle - 1
  }
  return low
}
