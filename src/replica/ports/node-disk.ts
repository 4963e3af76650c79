import type { LogStart } from '../../../raft/index.js'
import type { LogPosition, LogStore, RecoveredLog } from './log-store.js'
import type { RecordStore } from './record-store.js'
import type { SnapshotSource, Staging } from './snapshot.js'
import type { StateRecord } from './state-record.js'

/** All that one node keeps: its log, and the checkpoint of what was compacted from the log. */
export interface NodeDisk {
  readonly log: LogStore
  readonly records: RecordStore
  /**
   * Loads both and verifies that they belong together; `take` as in `RecordStore.load`. Rejects with a `DamagedLogError` or
   * a `DamagedRecordsError`.
   */
  load(take: (records: readonly StateRecord[]) => void): Promise<RecoveredDisk>
  /**
   * Replaces the checkpoint and the whole log by a staging that was completed and loaded. After a crash at any moment, either
   * both are the old ones or both are the new ones. Nothing else may be in progress.
   */
  install(staging: Staging): Promise<void>
  close(): Promise<void>
}

export interface RecoveredDisk extends RecoveredLog {
  /** The entry of the checkpoint, which is in the log or its start; undefined if there is no checkpoint. */
  readonly checkpoint: LogStart | undefined
}

/** What is intact on the disk of a node, whether the rest is damaged or not. Peers restore their disks with it: see `src/cluster/recovery/from-peers`. */
export interface IntactParts {
  /**
   * The end of the log that ends with `last`, newest first, each entry with its checksum as on disk: down to the first that is
   * not here, or some 256 KiB. Empty if `last` is not here. Rejects if the disk can't be read.
   */
  logUpTo(last: LogPosition): Promise<readonly Uint8Array[]>
  /** The newest checkpoint that is complete, if there is one; to be closed. Rejects if the disk can't be read. */
  openCheckpoint(): Promise<SnapshotSource | undefined>
}
