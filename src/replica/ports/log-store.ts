import type { Entries, HardState, LogIndex, LogStart, Term, Write } from '../../../raft/index.js'

/**
 * The log on one node's disk. Calls of `write` must not overlap. A rejected write leaves the disk in an
 * unknown state, so the node stops.
 */
export interface LogStore {
  /**
   * Reads everything that was written. Rejects with a `DamagedLogError` if any of it is missing or altered.
   */
  load(): Promise<RecoveredLog>
  /**
   * Applies hard state, truncation and entries as one atomic change; resolves when it will survive a power
   * cut.
   */
  write(write: Write): Promise<void>
  /**
   * Drops the entries up to `start.index`, whose effects are in a durable checkpoint. Resolves when that will
   * survive a power cut. A `write` may be in progress meanwhile; another `compact` may not.
   */
  compact(start: LogStart): Promise<void>
  close(): Promise<void>
}

export interface RecoveredLog {
  readonly hardState: HardState
  /**
   * The position before the first entry, or undefined if the log was never compacted and so begins at
   * index 1.
   */
  readonly start: LogStart | undefined
  /** The entries, packed as in a running node. The caller owns them. */
  readonly entries: Entries
}

/** Identifies an entry, and thereby the whole log up to it (Log Matching, §3.5). */
export interface LogPosition {
  readonly index: LogIndex
  readonly term: Term
}
