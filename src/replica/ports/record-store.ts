import type { LogStart } from '../../../raft/index.js'
import type { SnapshotSource, Staging } from './snapshot.js'
import type { StateRecord, StateRecordChange } from './state-record.js'

/** Stores a node's checkpoints. A checkpoint is the records of the state machine as of one log entry. */
export interface RecordStore {
  /**
   * Returns the last entry that the newest checkpoint covers, or undefined without a checkpoint. Call `load`
   * first.
   */
  start(): LogStart | undefined
  /**
   * Passes the records of the newest checkpoint to `take`, in batches and in any order. They are known to be
   * complete and intact only once this resolves. Rejects with a `DamagedRecordsError`.
   */
  load(take: (records: readonly StateRecord[]) => void): Promise<LogStart | undefined>
  /**
   * Begins a checkpoint at `start`, which must not precede the newest one. Only one draft may be open. It
   * ends when it is written, a peer's snapshot is installed, or the store is closed.
   */
  begin(start: LogStart): CheckpointDraft
  /**
   * Opens a consistent view of the newest checkpoint, which must exist. The view does not block later
   * checkpoints.
   */
  openSnapshot(): Promise<SnapshotSource>
  /** Creates space for a peer's snapshot next to the current checkpoint. Only one may be open at a time. */
  openStaging(start: LogStart): Promise<Staging>
}

/** A checkpoint that is being prepared. It takes effect only with `write`. */
export interface CheckpointDraft {
  /**
   * True if changes arrive faster than the disk takes them. The caller should then wait, or they pile up in
   * memory.
   */
  readonly isFull: boolean
  /** Adds changes relative to the newest checkpoint. Each takes a few microseconds. */
  put(changes: readonly StateRecordChange[]): void
  /**
   * Commits all changes atomically, and resolves when they will survive a power cut. The log up to the
   * checkpoint must already be durable on this node's disk, not only committed. A rejected write leaves the
   * store unusable, so the node stops.
   */
  write(): Promise<void>
}
