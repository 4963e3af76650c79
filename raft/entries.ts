import { ByteQueue } from './byte-queue.js'
import type { Configuration, Entry, LogIndex, Term } from './types.js'

/** Index, term, checksum and key: an empty entry is not free either. */
const ENTRY_OVERHEAD_BYTES = 64
/** Entries are packed once there are this many, or this many bytes of them. The newest ones are those that are read. */
const PACKED_AT_ONCE = { entries: 32, bytes: 256 * 1024 } as const

/** What an entry takes on disk or in a message, approximately. A packed entry takes less than that in memory. */
export function entryBytes({ payload }: Entry): number {
  return payload.length + ENTRY_OVERHEAD_BYTES
}

/**
 * The entries of a log. As an object, a small entry takes some 400 bytes of the heap, and its payload may keep a much larger buffer
 * alive. So committed entries are packed: each then takes its payload outside of the heap and one number in it, and is an object
 * again only when it is read. Callers pass only indexes that are here.
 */
export class Entries {
  /** The index before the first entry. */
  #start: LogIndex
  /** For the start and each entry: the position in `#payloads` at which its payload ends, or will end once it is packed. */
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

  at(index: LogIndex): Entry {
    const packed = this.#lastPacked
    return index > packed ? this.#unpacked[index - packed - 1]! : this.#unpack(index, index)[0]!
  }

  termAt(index: LogIndex): Term {
    const packed = this.#lastPacked
    if (index > packed) return this.#unpacked[index - packed - 1]!.term
    return this.#terms.find((first) => first.index <= index)!.term
  }

  /** The entries from `from` to `to`, both included. */
  slice(from: LogIndex, to: LogIndex): Entry[] {
    const packed = this.#lastPacked
    const unpacked = this.#unpacked.slice(Math.max(0, from - packed - 1), Math.max(0, to - packed))
    return from > packed ? unpacked : this.#unpack(from, Math.min(to, packed)).concat(unpacked)
  }

  /** The sum of `entryBytes` of the entries after `after` up to `upTo`. */
  bytesBetween(after: LogIndex, upTo: LogIndex): number {
    return this.#endOf(upTo) - this.#endOf(after) + (upTo - after) * ENTRY_OVERHEAD_BYTES
  }

  append(entry: Entry): void {
    this.#ends.push(this.#ends.at(-1)! + entry.payload.length)
    this.#unpacked.push(entry)
  }

  /** The entries up to `index` will never be truncated, and may be packed. */
  onCommitted(index: LogIndex): void {
    const count = index - this.#lastPacked
    if (count >= PACKED_AT_ONCE.entries || this.bytesBetween(this.#lastPacked, index) >= PACKED_AT_ONCE.bytes)
      this.#pack(index)
  }

  /** Drops the entries from `from` on, which are not committed. */
  truncate(from: LogIndex): void {
    this.#unpacked.length = from - this.#lastPacked - 1
    this.#ends.length = from - this.#start
  }

  /** Drops the entries up to `index`, which are committed. */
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
