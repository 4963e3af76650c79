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
  /** Contiguous, from the entry after `start` on. The node takes `Entries` over, so that a long log is in memory only once. */
  readonly entries: Entries | readonly Entry[]
  /**
   * The checkpoint of the state machine covers the log up to here. These entries are committed and not reported again.
   * From `start.index` to the last entry.
   */
  readonly appliedIndex: LogIndex
}

/** The log in memory (§3.5) and its commit index. `writes` knows how much of it is on disk. */
export class Log {
  #start: LogStart
  #entries: Entries
  /** The index and term of the last entry, or of the start if there is none. Every step reads them several times. */
  #lastIndex: LogIndex
  #lastTerm: Term
  #commitIndex: LogIndex
  /** Entries up to here were returned by `takeCommitted`. */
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

  /** The last entry that was compacted. */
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

  /** Undefined if the log has no such entry. */
  entryAt(index: LogIndex): Entry | undefined {
    return index > this.#start.index && index <= this.#lastIndex ? this.#entries.get(index) : undefined
  }

  /** Undefined if the log has no such entry. The term of the start is known, although its entry was compacted. */
  termAt(index: LogIndex): Term | undefined {
    if (index === this.#start.index) return this.#start.term
    return index > this.#start.index && index <= this.#lastIndex ? this.#entries.termAt(index) : undefined
  }

  /** The start of this log once it is compacted up to `index`. */
  startAt(index: LogIndex): LogStart {
    const term = this.termAt(index)
    assert(term !== undefined, 'a log starts at an entry that it has', { index, start: this.#start.index })
    return { index, term, config: this.configurations.at(index) }
  }

  /** The entries from `from` to `to`, both included; none if `to` is less than `from`. */
  slice(from: LogIndex, to: LogIndex): readonly Entry[] {
    return from > to ? NONE : this.#entries.slice(from, to)
  }

  /**
   * Bytes of the entries after `after` up to `upTo`. Infinity if some of them were compacted: their size is unknown.
   */
  bytesBetween(after: LogIndex, upTo: LogIndex): number {
    if (after < this.#start.index) return Number.POSITIVE_INFINITY
    return this.#entries.bytesBetween(after, upTo)
  }

  /**
   * The last entry of the longest batch that begins at `from` and has at most `bytesMax`. A batch has at least one
   * entry.
   */
  batchEnd(from: LogIndex, bytesMax: number): LogIndex {
    let end = from
    while (end < this.#lastIndex && this.bytesBetween(from - 1, end + 1) <= bytesMax) end++
    return end
  }

  /**
   * How far this log can be compacted if at least `bytesKept` of the entries up to `index` are to stay. The current
   * start if it has fewer.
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

  /** §3.6.1: whether a log with this last entry is at least as up-to-date as this one. */
  isUpToDate(lastIndex: LogIndex, lastTerm: Term): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex)
  }

  /**
   * The highest index up to `index` whose term is at most `term`. Terms never decrease along a log, so this is the
   * highest point at which this log can match another one that has `term` at `index`. Leader and follower both use it,
   * so that each refused append skips at least a whole term (§3.5). If the point was compacted, returns an index before
   * the start.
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
   * Takes over entries of a leader, which are contiguous and match this log at the entry before them (§3.5). Entries
   * that are here already stay, so that a delayed append never undoes a newer one. The first conflict truncates the
   * log.
   */
  merge(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const term = this.termAt(entry.index)
      if (term === entry.term || entry.index < this.firstIndex) continue
      if (term !== undefined) this.#truncate(entry.index)
      this.append(entry)
    }
  }

  /** Whether the append has an entry up to `upTo` that differs from this log. Compacted entries are not compared. */
  conflictsWith({ prevIndex, prevTerm, entries }: AppendEntries, upTo: LogIndex): boolean {
    if (this.#differs(prevIndex, prevTerm, upTo)) return true
    for (const { index, term } of entries) {
      if (index > upTo) return false
      if (this.#differs(index, term, upTo)) return true
    }
    return false
  }

  /** Raises the commit index; a lower one comes from a delayed message and is ignored. */
  commitTo(index: LogIndex): void {
    if (index <= this.#commitIndex) return
    const last = this.#lastIndex
    assert(index <= last, 'a committed entry is in the log', { index, last })
    this.#commitIndex = index
  }

  /** The entries committed since the last call. Unless they are listed, they only count as reported. */
  takeCommitted(isListed = true): readonly Entry[] {
    if (this.#reportedIndex === this.#commitIndex) return NONE
    const from = this.#reportedIndex + 1
    this.#reportedIndex = this.#commitIndex
    const committed = isListed ? this.#entries.slice(from, this.#commitIndex) : NONE
    this.#entries.allowPacking(this.#commitIndex)
    return committed
  }

  /** Drops the entries up to `index`, which a checkpoint covers. */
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
   * Whether a peer's checkpoint that ends at this point may replace this log. Not if the log has that entry: this node
   * may have acknowledged the entries after it, and they would be lost. If the log has another entry there, or none,
   * everything from there on is wrong or missing.
   */
  canRestore({ index, term }: LogStart): boolean {
    return index > this.#commitIndex && this.termAt(index) !== term
  }

  /** A peer's checkpoint has replaced the log on disk. */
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
