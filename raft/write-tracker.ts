import { assert } from './assert.js'
import type { Write } from './io.js'
import type { Entry, HardState, LogIndex } from './types.js'

interface WriteInFlight {
  readonly id: number
  /** Once this write is done, the log is on disk up to this index. A later truncation lowers the index. */
  lastIndex: LogIndex
  /** The tick at which the write was issued. */
  readonly since: number
  /** The tick at which the disk could begin this write, having finished the earlier writes. */
  beganAt: number
}

/** Tracks how much of the log is on disk, being written, or not issued to the driver yet. */
export class WriteTracker {
  #persistedIndex: LogIndex
  #issuedIndex: LogIndex
  #truncateFrom: LogIndex | undefined
  #newestWrite = 0
  /** The id of the newest write that contains a hard state. */
  #hardStateWrite = 0
  readonly #inFlight: WriteInFlight[] = []

  constructor(recoveredIndex: LogIndex) {
    this.#persistedIndex = recoveredIndex
    this.#issuedIndex = recoveredIndex
  }

  /** The log on disk equals the log in memory up to this index. */
  get persistedIndex(): LogIndex {
    return this.#persistedIndex
  }

  /** The last index that is on disk or in an issued write. */
  get issuedIndex(): LogIndex {
    return this.#issuedIndex
  }

  get hardStatePersisted(): boolean {
    return this.#inFlight.length === 0 || this.#inFlight[0]!.id > this.#hardStateWrite
  }

  /**
   * Called when the log in memory drops its entries from `from` on. Writes in flight may still store the
   * dropped entries, so those writes count only for the entries before `from`.
   */
  onTruncated(from: LogIndex): void {
    if (from > this.#issuedIndex) return
    this.#truncateFrom = Math.min(from, this.#truncateFrom ?? from)
    this.#issuedIndex = from - 1
    this.#persistedIndex = Math.min(this.#persistedIndex, from - 1)
    for (const write of this.#inFlight) write.lastIndex = Math.min(write.lastIndex, from - 1)
  }

  onRestored(index: LogIndex): void {
    assert(this.#inFlight.length === 0, 'no write is in progress while the log is replaced', {
      inFlight: this.#inFlight.length,
    })
    this.#truncateFrom = undefined
    this.#issuedIndex = index
    this.#persistedIndex = index
  }

  /**
   * Returns the next write, or undefined if there is nothing to write. `entries` must follow `issuedIndex`.
   */
  issue(hardState: HardState | undefined, entries: readonly Entry[], now: number): Write | undefined {
    if (hardState === undefined && this.#truncateFrom === undefined && entries.length === 0) return undefined
    const write = { id: ++this.#newestWrite, hardState, truncateFrom: this.#truncateFrom, entries }
    if (hardState !== undefined) this.#hardStateWrite = write.id
    this.#truncateFrom = undefined
    this.#issuedIndex += entries.length
    this.#inFlight.push({ id: write.id, lastIndex: this.#issuedIndex, since: now, beganAt: now })
    return write
  }

  /** Records that this write and all earlier ones are on disk. Repeated reports are harmless. */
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

  /** Like `latency`, but counts only writes that reach beyond `index`. */
  latencyAfter(index: LogIndex, now: number): number {
    return now - (this.#inFlight.find(({ lastIndex }) => lastIndex > index)?.since ?? now)
  }

  /** The number of ticks for which the disk has been working on its current write. */
  stalledTicks(now: number): number {
    return now - (this.#inFlight[0]?.beganAt ?? now)
  }
}
