import { assert } from '../../raft/assert.js'

const CHUNK_MAX = 128
/**
 * After merging two chunks, which takes up to 0.2 ms, the sweep pauses for this many deletions. It still
 * keeps up, because a chunk needs more deletions than this to become sparse.
 */
const DELETIONS_PER_MERGE = 48

interface IdChunk<V> {
  /** The ids in ascending order. */
  readonly ids: number[]
  /** The value of each id, or undefined if it was deleted. */
  readonly values: (V | undefined)[]
  /** The number of values that were not deleted. */
  size: number
}

/**
 * An ordered map for ids that come from a counter. Consecutive ids are adjacent in memory, whereas a hash
 * table with a million entries would miss the CPU cache for each id.
 *
 * The ids are stored in chunks. Deletions drive a sweep that merges sparse neighbouring chunks, so memory use
 * depends on the current size of the map, and not on how many ids it has ever had.
 */
export class IdMap<V extends object> {
  readonly #chunks: IdChunk<V>[] = [newChunk()]
  /** For each chunk, the smallest id that belongs to it. */
  readonly #starts: number[] = [0]
  #size = 0
  /** The index of the chunk that the sweep looks at next. */
  #sweptAt = 0
  #deletionsUntilSweep = 0

  get size(): number {
    return this.#size
  }

  get(id: number): V | undefined {
    const { ids, values } = this.#chunks[lastUpTo(this.#starts, id)]!
    const index = lastUpTo(ids, id)
    return ids[index] === id ? values[index] : undefined
  }

  /** `id` must be greater than every id that was added before. */
  add(id: number, value: V): void {
    const last = this.#chunks.at(-1)!
    assert(id > (last.ids.at(-1) ?? 0), 'ids are added in ascending order', { id })
    append(last.ids.length < CHUNK_MAX ? last : this.#beginChunk(id), id, value)
    this.#size++
  }

  delete(id: number): void {
    const chunk = this.#chunks[lastUpTo(this.#starts, id)]!
    const index = lastUpTo(chunk.ids, id)
    if (chunk.ids[index] !== id || chunk.values[index] === undefined) return
    chunk.values[index] = undefined
    chunk.size--
    this.#size--
    if (--this.#deletionsUntilSweep <= 0) this.#sweep()
  }

  /**
   * Yields the values whose id is at least `first`, in order of id. The map must not change during the
   * iteration.
   */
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
    return chunk
  }

  /**
   * Examines the next pair of chunks, and merges them if they are sparse. Merging at the deleted id instead
   * would let a client force a merge with every deletion.
   */
  #sweep(): void {
    const chunks = this.#chunks
    const at = this.#sweptAt
    const isAtEnd = at + 2 >= chunks.length
    const isSparse = !isAtEnd && chunks[at]!.size + chunks[at + 1]!.size <= CHUNK_MAX / 2
    this.#deletionsUntilSweep = isSparse ? DELETIONS_PER_MERGE : 1
    if (isSparse) this.#mergeWithNext(at)
    else this.#sweptAt = isAtEnd ? 0 : at + 1
  }

  #mergeWithNext(at: number): void {
    const chunks = this.#chunks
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
