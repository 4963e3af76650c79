import type { Entries, HardState, LogIndex, LogStart, Term, Write } from '../../../raft/index.js'

/**
 * The log on the disk of one node. One write at a time: `write` is not called again before the last one settled.
 * A rejected write leaves the disk in an unknown state: the node stops.
 */
export interface LogStore {
  /** Everything that was written. Rejects with a `DamagedLogError` if any of it is missing or altered. */
  load(): Promise<RecoveredLog>
  /** Applies hard state, truncation and entries as one atomic change; resolves when it will survive a power cut. */
  write(write: Write): Promise<void>
  /**
   * Drops the entries up to `start.index`, whose effects are in a durable checkpoint. Resolves when that will survive a power
   * cut. A `write` may be in progress meanwhile; another `compact` may not.
   */
  compact(start: LogStart): Promise<void>
  close(): Promise<void>
}

export interface RecoveredLog {
  readonly hardState: HardState
  /** Where the entries begin; undefined if nothing was ever compacted: they begin with index 1. */
  readonly start: LogStart | undefined
  /** They are packed as in a running node, and belong to the caller. */
  readonly entries: Entries
}

/** Identifies one entry, and with it the whole log up to there: two logs that have it are the same up to it (Log Matching, §3.5). */
export interface LogPosition {
  readonly index: LogIndex
  readonly term: Term
}
