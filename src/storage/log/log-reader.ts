import { Entries, type HardState, type LogIndex, type Term } from '../../../raft/index.js'
import type { RecoveredLog } from '../../replica/ports/log-store.js'
import {
  damaged,
  decodeBase,
  decodeEntry,
  decodeHardState,
  FIRST_BASE,
  HARD_STATE_KEY,
  type Head,
  IDENTITY_KEY,
  LOG_PREFIX,
  LOG_START_KEY,
  type LogBase,
  logKey,
} from './format.js'

export interface LoadedLog extends RecoveredLog, LogBase {
  readonly head: Head
}

/**
 * Assembles and verifies a log. It takes the values in key order, so that the start of the log arrives before
 * the entries.
 */
export class LogReader {
  #hardState: HardState | undefined
  #head: Head | undefined
  #base = FIRST_BASE
  #entries = new Entries(0)
  #lastIndex: LogIndex = 0
  #lastTerm: Term = 0

  get nextKey(): string {
    return logKey(this.#lastIndex + 1)
  }

  get nextIndex(): LogIndex {
    return this.#lastIndex + 1
  }

  /** Drops the entries from `from` on. `from` must be after the start, and at most `nextIndex`. */
  truncate(from: LogIndex): void {
    if (from === this.nextIndex) return
    this.#entries.truncate(from)
    this.#lastIndex = from - 1
    this.#lastTerm = this.#entries.at(-1)?.term ?? this.#base.start?.term ?? 0
  }

  take(key: string, value: Buffer): void {
    if (key === HARD_STATE_KEY) this.#takeHardState(value)
    else if (key === LOG_START_KEY) this.#takeBase(value)
    else if (key === this.nextKey) this.#takeEntry(key, value)
    else if (key !== IDENTITY_KEY && !this.#isCompacted(key))
      throw damaged(this.nextKey, `'${key}' was found in its place`)
  }

  finish(): LoadedLog {
    const [hardState, head] = [this.#hardState, this.#head]
    if (hardState === undefined || head === undefined) throw damaged(HARD_STATE_KEY, 'it is missing')
    if (hardState.term < this.#lastTerm) {
      throw damaged(
        HARD_STATE_KEY,
        `it has term ${hardState.term}, but the log has entries of term ${this.#lastTerm}`,
      )
    }
    if (head.lastIndex !== this.#lastIndex || head.lastTerm !== this.#lastTerm) {
      throw damaged(
        this.nextKey,
        `the log should end with entry ${head.lastIndex} of term ${head.lastTerm}, but it ends with entry ${this.#lastIndex} of term ${this.#lastTerm}`,
      )
    }
    return { hardState, head, ...this.#base, entries: this.#entries }
  }

  #takeHardState(value: Buffer): void {
    const { hardState, head } = decodeHardState(value)
    this.#hardState = hardState
    this.#head = head
  }

  #takeBase(value: Buffer): void {
    this.#base = decodeBase(value)
    this.#lastIndex = this.#base.start?.index ?? 0
    this.#lastTerm = this.#base.start?.term ?? 0
    this.#entries = new Entries(this.#lastIndex)
  }

  #takeEntry(key: string, value: Buffer): void {
    const { entry, previousTerm } = decodeEntry(key, value)
    if (entry.index !== this.#lastIndex + 1) throw damaged(key, `it contains entry ${entry.index}`)
    if (previousTerm !== this.#lastTerm) {
      throw damaged(
        key,
        `it was written after an entry of term ${previousTerm}, but now follows one of term ${this.#lastTerm}`,
      )
    }
    if (entry.term < previousTerm) throw damaged(key, `term ${entry.term} follows term ${previousTerm}`)
    this.#entries.append(entry)
    this.#entries.allowPacking(entry.index)
    this.#lastIndex = entry.index
    this.#lastTerm = entry.term
  }

  /** A log of format 1 may still have rows before its start, if a compaction was interrupted. */
  #isCompacted(key: string): boolean {
    const start = this.#base.start
    return start !== undefined && key.startsWith(LOG_PREFIX) && key <= logKey(start.index)
  }
}
