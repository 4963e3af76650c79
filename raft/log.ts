import { assert } from './assert.js'
import { Entries } from './entries.js'
import { ConfigurationHistory } from './membership.js'
import type { AppendEntries } from './message.js'
import type { Entry, HardState, LogIndex, LogStart, Term } from './types.js'
import { WriteTracker } from './write-tracker.js'

const NONE: readonly Entry[] = Object.freeze([])

/** What a node finds on its disk when it starts. */
export interface RecoveredState {
  readonly hardState: HardState
  readonly start: LogStart
  /**
   * The contiguous entries after `start`. The node takes ownership of an `Entries`, so that a long log is in
   * memory only once.
   */
  readonly entries: Entries | readonly Entry[]
  /**
   * The last entry that the checkpoint covers, between `start.index` and the end of the log. Entries up to
   * this index are committed, and are not reported again.
   */
  readonly appliedIndex: LogIndex
}

/** The log in memory (§3.5) and its commit index. `writes` tracks how much of the log is on disk. */
export class Log {
  #start: LogStart
  #entries: Entries
  /**
   * The index and term of the last entry, or of the start if the log is empty. They are cached because every
   * step reads them.
   */
  #lastIndex: LogIndex
  #lastTerm: Term
  #commitIndex: LogIndex
  /** The last index that `takeCommitted` has reported. */
  #reportedIndex: LogIndex
  readonly configurations: ConfigurationHistory
  readonly writes: WriteTracker

  constructor({ start, entries, appliedIndex }: Omit<RecoveredState, 'hardState'>) {
    this.#start = start
    this.#entries = entries instanceof Entries ? entries : Entries.from(start.index, entries)
    this.#lastIndex = start.index
    this.#lastTerm = start.term
    this.configurations = new ConfigurationHistory(start)
    for (const entry of entries) this.#continueWith(entry)
    assert(appliedIndex >= start.index && appliedIndex <= this.lastIndex, 'appliedIndex is in the log', {
      start: start.index,
      appliedIndex,
      last: this.lastIndex,
    })
    this.#commitIndex = appliedIndex
    this.#reportedIndex = appliedIndex
    this.#entries.allowPacking(appliedIndex)
    this.writes = new WriteTracker(this.lastIndex)
  }

  get start(): LogStart {
    return this.#start
  }

  get firstIndex(): LogIndex {
    return this.#start.index + 1
  }

  get lastIndex(): LogIndex {
    return this.#lastIndex
  }

  get lastTerm(): Term {
    return this.#lastTerm
  }

  get commitIndex(): LogIndex {
    return this.#commitIndex
  }

  entryAt(index: LogIndex): Entry | undefined {
    return index > this.#start.index && index <= this.#lastIndex ? this.#entries.get(index) : undefined
  }

  /**
   * Returns the entry's term, or undefined if the log lacks the entry. The term of `start.index` is kept
   * after compaction.
   */
  termAt(index: LogIndex): Term | undefined {
    if (index === this.#start.index) return this.#start.term
    return index > this.#start.index && index <= this.#lastIndex ? this.#entries.termAt(index) : undefined
  }

  /** Returns the start that this log would have after a compaction up to `index`. */
  startAt(index: LogIndex): LogStart {
    const term = this.termAt(index)
    assert(term !== undefined, 'a log starts at an entry that it has', { index, start: this.#start.index })
    return { index, term, config: this.configurations.at(index) }
  }

  /** Both bounds are inclusive. */
  slice(from: LogIndex, to: LogIndex): readonly Entry[] {
    return from > to ? NONE : this.#entries.slice(from, to)
  }

  /** The size of the entries in (`after`, `upTo`], or infinity if some of them were compacted. */
  bytesBetween(after: LogIndex, upTo: LogIndex): number {
    if (after < this.#start.index) return Number.POSITIVE_INFINITY
    return this.#entries.bytesBetween(after, upTo)
  }

  /**
   * Returns the last index of the longest batch that begins at `from` and fits into `bytesMax`. A batch has
   * at least one entry.
   */
  batchEnd(from: LogIndex, bytesMax: number): LogIndex {
    let end = from
    while (end < this.#lastIndex && this.bytesBetween(from - 1, end + 1) <= bytesMax) end++
    return end
  }

  /**
   * Returns the highest index to which the log can be compacted while keeping `bytesKept` of the entries up
   * to `index`.
   */
  compactionIndex(index: LogIndex, bytesKept: number): LogIndex {
    let low = this.#start.index
    let high = index
    while (low < high) {
      const middle = Math.ceil((low + high) / 2)
      if (this.bytesBetween(middle, index) >= bytesKept) low = middle
      else high = middle - 1
    }
    return low
  }

  /** True if a log that ends with the given entry is at least as up-to-date as this log (§3.6.1). */
  isUpToDate(lastIndex: LogIndex, lastTerm: Term): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex)
  }

  /**
   * Returns the last index at which this log can match a log that has `term` at `index`: the highest index up
   * to `index` whose term is at most `term`. If that entry was compacted, the result precedes the start.
   *
   * Leader and follower both use this, so that each refused append skips at least a whole term (§3.5).
   */
  lastWithTermAtMost(index: LogIndex, term: Term): LogIndex {
    if (index < this.#start.index || term < this.#start.term) return Math.min(index, this.#start.index - 1)
    let low = this.#start.index
    let high = Math.min(index, this.lastIndex)
    while (low < high) {
      const middle = Math.ceil((low + high) / 2)
      if (this.termAt(middle)! <= term) low = middle
      else high = middle - 1
    }
    return low
  }

  append(entry: Entry): void {
    this.#continueWith(entry)
    this.#entries.append(entry)
  }

  #continueWith(entry: Entry): void {
    const lastIndex = this.#lastIndex
    const lastTerm = this.#lastTerm
    assert(entry.index === lastIndex + 1, 'the log has no gap', { index: entry.index, last: lastIndex })
    assert(entry.term >= lastTerm, 'terms never decrease along the log', { term: entry.term, last: lastTerm })
    this.#lastIndex = entry.index
    this.#lastTerm = entry.term
    if (entry.config !== undefined) this.configurations.append(entry.index, entry.config)
  }

  /**
   * Adds a leader's entries, whose predecessor must match this log (§3.5). Matching entries stay, so that a
   * delayed append never undoes a newer one. The first conflict truncates the log.
   */
  merge(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const term = this.termAt(entry.index)
      if (term === entry.term || entry.index < this.firstIndex) continue
      if (term !== undefined) this.#truncate(entry.index)
      this.append(entry)
    }
  }

  /**
   * True if the append differs from this log at an index up to `upTo`. Compacted entries are not compared.
   */
  conflictsWith({ prevIndex, prevTerm, entries }: AppendEntries, upTo: LogIndex): boolean {
    if (this.#differs(prevIndex, prevTerm, upTo)) return true
    for (const { index, term } of entries) {
      if (index > upTo) return false
      if (this.#differs(index, term, upTo)) return true
    }
    return false
  }

  /** Raises the commit index. A lower index comes from a delayed message, and is ignored. */
  commitTo(index: LogIndex): void {
    if (index <= this.#commitIndex) return
    const last = this.#lastIndex
    assert(index <= last, 'a committed entry is in the log', { index, last })
    this.#commitIndex = index
  }

  /**
   * Returns the entries committed since the last call, and marks them as reported. If `isListed` is false, it
   * only marks them.
   */
  takeCommitted(isListed = true): readonly Entry[] {
    if (this.#reportedIndex === this.#commitIndex) return NONE
    const from = this.#reportedIndex + 1
    this.#reportedIndex = this.#commitIndex
    const committed = isListed ? this.#entries.slice(from, this.#commitIndex) : NONE
    this.#entries.allowPacking(this.#commitIndex)
    return committed
  }

  compact(index: LogIndex): void {
    if (index <= this.#start.index) return
    assert(index <= this.#reportedIndex, 'only entries reported as committed are compacted', {
      index,
      reported: this.#reportedIndex,
    })
    const start = this.startAt(index)
    this.#entries.compact(index)
    this.#start = start
    this.configurations.onCompacted(start)
  }

  /**
   * True if a peer's checkpoint that ends at this entry may replace the log. A log that contains the entry
   * must stay, because this node may have acknowledged later entries, which would be lost.
   */
  canRestore({ index, term }: LogStart): boolean {
    return index > this.#commitIndex && this.termAt(index) !== term
  }

  restore(start: LogStart): void {
    this.writes.onRestored(start.index)
    this.#entries = new Entries(start.index)
    this.#start = start
    this.#lastIndex = start.index
    this.#lastTerm = start.term
    this.#commitIndex = start.index
    this.#reportedIndex = start.index
    this.configurations.onRestored(start)
  }

  #differs(index: LogIndex, term: Term, upTo: LogIndex): boolean {
    return index >= this.#start.index && index <= upTo && this.termAt(index) !== term
  }

  #truncate(from: LogIndex): void {
    assert(from > this.#commitIndex, 'a committed entry is never truncated', {
      from,
      commit: this.#commitIndex,
    })
    this.#entries.truncate(from)
    this.#lastIndex = from - 1
    this.#lastTerm = this.termAt(from - 1)!
    this.configurations.onTruncated(from)
    this.writes.onTruncated(from)
  }
}
