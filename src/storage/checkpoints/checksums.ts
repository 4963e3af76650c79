import { getRandomValues } from 'node:crypto'
import { minus, NO_RECORDS, plus, type Totals } from './totals.js'

const SHARDS = 256
const FIRST_CAPACITY = 16
const FILL_MAX = 0.75
/** A cell holds the two words of the key's hash, then the checksum. A free cell starts with 0. */
const CELL_WORDS = 3
/** The seed is random, because clients influence the keys and could otherwise make them collide. */
const SEED = getRandomValues(new Int32Array(2))

/**
 * The checksum of every record on disk, by key.
 *
 * LevelDB may lose a record, keep a deleted one, or return an outdated value. Each record then still has a
 * valid checksum, so only the count and the sum of all checksums reveal the damage. To update that sum, this
 * table remembers each record's old checksum. It takes 16 to 32 bytes per record outside the heap, and grows
 * one shard at a time to keep pauses short.
 *
 * Keys are identified by a 64-bit hash. With ten million keys, one process in 400,000 has a collision, which
 * is reported as damage when the checkpoint is loaded.
 */
export class Checksums {
  readonly #shards = Array.from({ length: SHARDS }, () => new Shard())
  #totals = NO_RECORDS

  get totals(): Totals {
    return this.#totals
  }

  set(key: string, checksum: number): void {
    const { low, high } = hashOf(key)
    const replaced = this.#shards[high % SHARDS]!.set(low, high, checksum)
    if (replaced !== undefined) this.#totals = minus(this.#totals, replaced)
    this.#totals = plus(this.#totals, checksum)
  }

  delete(key: string): void {
    const { low, high } = hashOf(key)
    const deleted = this.#shards[high % SHARDS]!.delete(low, high)
    if (deleted !== undefined) this.#totals = minus(this.#totals, deleted)
  }
}

/** A hash table with open addressing and linear probing. */
class Shard {
  #cells = new Uint32Array(FIRST_CAPACITY * CELL_WORDS)
  #used = 0

  set(low: number, high: number, checksum: number): number | undefined {
    const at = this.#find(low, high)
    if (this.#cells[at] !== 0) {
      const replaced = this.#cells[at + 2]
      this.#cells[at + 2] = checksum
      return replaced
    }
    this.#put(at, low, high, checksum)
    if (++this.#used > this.#capacity * FILL_MAX) this.#grow()
    return undefined
  }

  /** Returns the deleted checksum. Displaced cells shift back to fill the hole. */
  delete(low: number, high: number): number | undefined {
    let hole = this.#find(low, high)
    if (this.#cells[hole] === 0) return undefined
    const deleted = this.#cells[hole + 2]
    for (let at = this.#after(hole); this.#cells[at] !== 0; at = this.#after(at)) {
      const home = this.#home(this.#cells[at]!)
      if (this.#distance(home, at) < this.#distance(hole, at)) continue
      this.#cells.copyWithin(hole, at, at + CELL_WORDS)
      hole = at
    }
    this.#cells[hole] = 0
    this.#used--
    return deleted
  }

  get #capacity(): number {
    return this.#cells.length / CELL_WORDS
  }

  /** Returns the offset of the key's cell, or of the free cell where it belongs. */
  #find(low: number, high: number): number {
    let at = this.#home(low)
    while (this.#cells[at] !== 0 && (this.#cells[at] !== low || this.#cells[at + 1] !== high))
      at = this.#after(at)
    return at
  }

  #grow(): void {
    const before = this.#cells
    this.#cells = new Uint32Array(before.length * 2)
    for (let at = 0; at < before.length; at += CELL_WORDS) {
      if (before[at] === 0) continue
      const low = before[at]!
      const high = before[at + 1]!
      this.#put(this.#find(low, high), low, high, before[at + 2]!)
    }
  }

  #put(at: number, low: number, high: number, checksum: number): void {
    this.#cells[at] = low
    this.#cells[at + 1] = high
    this.#cells[at + 2] = checksum
  }

  #home(low: number): number {
    return (low % this.#capacity) * CELL_WORDS
  }

  #after(at: number): number {
    return at + CELL_WORDS === this.#cells.length ? 0 : at + CELL_WORDS
  }

  #distance(from: number, to: number): number {
    return to >= from ? to - from : to - from + this.#cells.length
  }
}

/** Hashes the key to two words, each mixed as in MurmurHash3. `low` is never 0. */
function hashOf(key: string): { low: number; high: number } {
  let low = SEED[0]! ^ key.length
  let high = SEED[1]! ^ ~key.length
  for (let i = 0; i < key.length; i++) {
    const unit = key.charCodeAt(i)
    low = Math.imul(low ^ unit, 0xcc9e2d51)
    low ^= low >>> 15
    high = Math.imul(high ^ unit, 0x1b873593)
    high ^= high >>> 13
  }
  return { low: finalMix(low) || 1, high: finalMix(high) }
}

function finalMix(word: number): number {
  let h = word
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return (h ^ (h >>> 16)) >>> 0
}
