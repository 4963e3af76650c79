import type { LogStart } from '../../../raft/index.js'
import type { LogPosition, LogStore, RecoveredLog } from './log-store.js'
import type { RecordStore } from './record-store.js'
import type { SnapshotSource, Staging } from './snapshot.js'
import type { StateRecord } from './state-record.js'

/** A node's log, and the checkpoint that covers the compacted entries. */
export interface NodeDisk {
  readonly log: LogStore
  readonly records: RecordStore
  /**
   * Loads the log and the checkpoint, and verifies that they belong together. `take` is as in
   * `RecordStore.load`. Rejects with a `DamagedLogError` or a `DamagedRecordsError`.
   */
  load(take: (records: readonly StateRecord[]) => void): Promise<RecoveredDisk>
  /**
   * Replaces the checkpoint and the whole log with a staged snapshot that was completed and loaded. This is
   * atomic, even across a crash. No other operation may be in progress.
   */
  install(staging: Staging): Promise<void>
  close(): Promise<void>
}

export interface RecoveredDisk extends RecoveredLog {
  /**
   * The last entry that the checkpoint covers, never before the start of the log; undefined without a
   * checkpoint.
   */
  readonly checkpoint: LogStart | undefined
}

/**
 * Reads the intact parts of a possibly damaged disk, from which peers repair theirs: see
 * `src/cluster/recovery/from-peers`.
 */
export interface IntactParts {
  /**
   * Resolves with the entries from `last` backwards, each with its stored checksum. It stops at the first
   * missing entry, or after about 256 KiB. Rejects if the disk cannot be read.
   */
  logUpTo(last: LogPosition): Promise<readonly Uint8Array[]>
  /**
   * Opens the newest complete checkpoint, if any. The caller must close it. Rejects if the disk cannot be
   * read.
   */
  openCheckpoint(): Promise<SnapshotSource | undefined>
}
