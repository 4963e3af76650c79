import { assert } from './assert.js'
import type { Write } from './io.js'
import type { Entry, HardState, LogIndex } from './types.js'

interface WriteInFlight {
  readonly id: number
  /** Once this write is done, the log up to here is on disk. A later truncation lowers it. */
  lastIndex: LogIndex
  /** Tick at which the write was issued. */
  readonly since: number
  /** Tick at which the disk could begin it, after the writes before it. */
  beganAt: number
}

/** Tracks how much of the log is on disk, being written, or not issued to the driver yet. */
export class WriteTracker {
  #persistedIndex: LogIndex
  #issuedIndex: LogIndex
  #truncateFrom: LogIndex | undefined
  #newestWrite = 0
  /** The newest write that has a hard state. */
  #hardStateWrite = 0
  readonly #inFlight: WriteInFlight[] = []

  constructor(recoveredIndex: LogIndex) {
    this.#persistedIndex = recoveredIndex
    this.#issuedIndex = recoveredIndex
  }

  /** Up to here, the log on disk is that in memory. */
  get persistedIndex(): LogIndex {
    return this.#persistedIndex
  }

  /** Up to here, the log is on disk or part of a write that was issued. */
  get issuedIndex(): LogIndex {
    return this.#issuedIndex
  }

  /** Whether every hard state that was issued is on disk. */
  get hardStatePersisted(): boolean {
    return this.#inFlight.length === 0 || this.#inFlight[0]!.id > this.#hardStateWrite
  }

  /**
   * The log in memory lost its entries from `from` on. Writes in flight may still bring the old entries to disk. They
   * don't count as persisted, so each of these writes now vouches only for the entries before `from`.
   */
  onTruncated(from: LogIndex): void {
    if (from > this.#issuedIndex) return
    this.#truncateFrom = Math.min(from, this.#truncateFrom ?? from)
    this.#issuedIndex = from - 1
    this.#persistedIndex = Math.min(this.#persistedIndex, from - 1)
    for (const write of this.#inFlight) write.lastIndex = Math.min(write.lastIndex, from - 1)
  }

  /** The log was replaced, on disk and in memory, by an empty one that begins after `index`. */
  onRestored(index: LogIndex): void {
    assert(this.#inFlight.length === 0, 'no write is in progress while the log is replaced', {
      inFlight: this.#inFlight.length,
    })
    this.#truncateFrom = undefined
    this.#issuedIndex = index
    this.#persistedIndex = index
  }

  /** The next write, or undefined if there is nothing to write. `entries` follow `issuedIndex`. */
  issue(hardState: HardState | undefined, entries: readonly Entry[], now: number): Write | undefined {
    if (hardState === undefined && this.#truncateFrom === undefined && entries.length === 0) return undefined
    const write = { id: ++this.#newestWrite, hardState, truncateFrom: this.#truncateFrom, entries }
    if (hardState !== undefined) this.#hardStateWrite = write.id
    this.#truncateFrom = undefined
    this.#issuedIndex += entries.length
    this.#inFlight.push({ id: write.id, lastIndex: this.#issuedIndex, since: now, beganAt: now })
    return write
  }

  /** This write, and every write before it, is on disk. Repeated reports are harmless. */
  written(id: number, now: number): void {
    assert(id <= this.#newestWrite, 'only an issued write is reported as written', {
      id,
      newest: this.#newestWrite,
    })
    while (this.#inFlight.length > 0 && this.#inFlight[0]!.id <= id) {
      this.#persistedIndex = Math.max(this.#persistedIndex, this.#inFlight.shift()!.lastIndex)
      if (this.#inFlight.length > 0) this.#inFlight[0]!.beganAt = now
    }
  }

  /** Ticks since the oldest write in flight was issued; 0 if there is none. */
  latency(now: number): number {
    return now - (this.#inFlight[0]?.since ?? now)
  }

  /** As `latency`, but only writes with an entry after `index` count. */
  latencyAfter(index: LogIndex, now: number): number {
    return now - (this.#inFlight.find(({ lastIndex }) => lastIndex > index)?.since ?? now)
  }

  /** Ticks for which the disk has had work, and has finished none. */
  stalledTicks(now: number): number {
    return now - (this.#inFlight[0]?.beganAt ?? now)
  }
}
