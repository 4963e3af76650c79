import { ByteQueue } from './byte-queue.js'
import type { Configuration, Entry, LogIndex, Term } from './types.js'

/** What an entry costs besides its payload: index, term, checksum and key. */
const ENTRY_OVERHEAD_BYTES = 64
/** Committed entries are packed once this many entries or bytes have accumulated. */
const PACKED_AT_ONCE = { entries: 32, bytes: 256 * 1024 } as const
/** Beyond this many unpacked entries, the oldest are packed even if uncommitted. */
const UNPACKED_MAX = 4_096
/** An iteration unpacks this many entries at a time. */
const UNPACKED_AT_ONCE = 32

/** The approximate size of an entry on disk or in a message. */
export function entryBytes({ payload }: Entry): number {
  return payload.length + ENTRY_OVERHEAD_BYTES
}

/**
 * The entries of a log. As an object, a small entry takes about 400 bytes of heap, and its payload may keep a
 * much larger buffer alive. So all but the newest entries are packed: their payloads are stored outside the
 * heap, and objects are created only when they are read.
 *
 * Callers must pass only indexes that are in the log. `length`, `at` and `findLast` work as on an array.
 */
export class Entries implements Iterable<Entry> {
  /** The index before the first entry. */
  #start: LogIndex
  /**
   * The position in `#payloads` at which each entry's payload ends, or will end once it is packed. Element 0
   * belongs to `#start`.
   */
  readonly #ends: number[] = [0]
  readonly #payloads = new ByteQueue()
  /** The first packed entry of each term, newest first. */
  readonly #terms: Pick<Entry, 'index' | 'term'>[] = []
  readonly #configs = new Map<LogIndex, Configuration>()
  #lastPacked: LogIndex
  readonly #unpacked: Entry[] = []

  constructor(start: LogIndex) {
    this.#start = start
    this.#lastPacked = start
  }

  /** `entries` must be contiguous and begin at `start + 1`. */
  static from(start: LogIndex, entries: Iterable<Entry>): Entries {
    const all = new Entries(start)
    for (const entry of entries) all.append(entry)
    return all
  }

  get length(): number {
    return this.#ends.length - 1
  }

  at(position: number): Entry | undefined {
    const offset = position < 0 ? this.length + position : position
    return offset >= 0 && offset < this.length ? this.get(this.#start + 1 + offset) : undefined
  }

  findLast(isWanted: (entry: Entry) => boolean): Entry | undefined {
    for (let index = this.#start + this.length; index > this.#start; index--) {
      const entry = this.get(index)
      if (isWanted(entry)) return entry
    }
    return undefined
  }

  [Symbol.iterator](): Iterator<Entry> {
    return this.after(this.#start)
  }

  *after(index: LogIndex): Generator<Entry, void> {
    const last = this.#start + this.length
    for (let from = index + 1; from <= last; from += UNPACKED_AT_ONCE)
      yield* this.slice(from, Math.min(last, from + UNPACKED_AT_ONCE - 1))
  }

  get(index: LogIndex): Entry {
    const packed = this.#lastPacked
    return index > packed ? this.#unpacked[index - packed - 1]! : this.#unpack(index, index)[0]!
  }

  termAt(index: LogIndex): Term {
    const packed = this.#lastPacked
    if (index > packed) return this.#unpacked[index - packed - 1]!.term
    return this.#terms.find((first) => first.index <= index)!.term
  }

  /** Both bounds are inclusive. */
  slice(from: LogIndex, to: LogIndex): Entry[] {
    const packed = this.#lastPacked
    const unpacked = this.#unpacked.slice(Math.max(0, from - packed - 1), Math.max(0, to - packed))
    return from > packed ? unpacked : this.#unpack(from, Math.min(to, packed)).concat(unpacked)
  }

  /** The sum of `entryBytes` over the entries in (`after`, `upTo`]. */
  bytesBetween(after: LogIndex, upTo: LogIndex): number {
    return this.#endOf(upTo) - this.#endOf(after) + (upTo - after) * ENTRY_OVERHEAD_BYTES
  }

  append(entry: Entry): void {
    this.#ends.push(this.#ends.at(-1)! + entry.payload.length)
    this.#unpacked.push(entry)
    if (this.#unpacked.length > UNPACKED_MAX) this.#pack(this.#lastPacked + PACKED_AT_ONCE.entries)
  }

  /** Marks the entries up to `index` as rarely read, so that they may be packed. */
  allowPacking(index: LogIndex): void {
    const count = index - this.#lastPacked
    if (count <= 0) return
    if (count >= PACKED_AT_ONCE.entries || this.bytesBetween(this.#lastPacked, index) >= PACKED_AT_ONCE.bytes)
      this.#pack(index)
  }

  /** Drops the entries from `from` on. They must not be committed. */
  truncate(from: LogIndex): void {
    if (from <= this.#lastPacked) {
      this.#payloads.dropFrom(this.#endOf(from - 1))
      while (this.#terms.length > 0 && this.#terms[0]!.index >= from) this.#terms.shift()
      for (const each of this.#configs.keys()) if (each >= from) this.#configs.delete(each)
      this.#lastPacked = from - 1
    }
    this.#unpacked.length = from - this.#lastPacked - 1
    this.#ends.length = from - this.#start
  }

  /** Drops the entries up to `index`. They must be committed. */
  compact(index: LogIndex): void {
    if (index > this.#lastPacked) this.#pack(index)
    this.#payloads.dropBefore(this.#endOf(index))
    this.#ends.splice(0, index - this.#start)
    this.#terms.length = this.#terms.findIndex((first) => first.index <= index) + 1
    for (const each of this.#configs.keys()) if (each <= index) this.#configs.delete(each)
    this.#start = index
  }

  #pack(upTo: LogIndex): void {
    for (const { index, term, payload, config } of this.#unpacked.splice(0, upTo - this.#lastPacked)) {
      this.#payloads.append(payload)
      if (term !== this.#terms[0]?.term) this.#terms.unshift({ index, term })
      if (config !== undefined) this.#configs.set(index, config)
    }
    this.#lastPacked = upTo
  }

  #unpack(from: LogIndex, to: LogIndex): Entry[] {
    const first = this.#endOf(from - 1)
    const bytes = this.#payloads.read(first, this.#endOf(to))
    const entries: Entry[] = []
    for (let index = from; index <= to; index++) {
      const payload = bytes.subarray(this.#endOf(index - 1) - first, this.#endOf(index) - first)
      const entry = { index, term: this.termAt(index), payload }
      const config = this.#configs.get(index)
      entries.push(config === undefined ? entry : { ...entry, config })
    }
    return entries
  }

  #endOf(index: LogIndex): number {
    return this.#ends[index - this.#start]!
  }
}
