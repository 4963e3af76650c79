import type { LogStart } from '../../../raft/index.js'
import type { SnapshotSource, Staging } from './snapshot.js'
import type { StateRecord, StateRecordChange } from './state-record.js'

/** The checkpoints of the machine on the disk of one node: its records as of one entry of the log. */
export interface RecordStore {
  /** The entry of the newest checkpoint; undefined if there is none. Known once loaded. */
  start(): LogStart | undefined
  /**
   * Gives `take` the records of the newest checkpoint in batches, in any order. Only once it resolves are they known to be
   * complete and unaltered. Rejects with a `DamagedRecordsError`.
   */
  load(take: (records: readonly StateRecord[]) => void): Promise<LogStart | undefined>
  /**
   * Begins a checkpoint of `start`, which is not before the newest. One at a time, until it is written, a peer's snapshot is
   * installed instead, or the store is closed.
   */
  begin(start: LogStart): CheckpointDraft
  /** A consistent view of the newest checkpoint, which must exist. Checkpoints may be written meanwhile, and wait for no reader. */
  openSnapshot(): Promise<SnapshotSource>
  /** A place for a peer's snapshot of `start`, next to the checkpoint in force. One at a time. */
  openStaging(start: LogStart): Promise<Staging>
}

/** A checkpoint that is being prepared. Nothing of it is on disk yet. */
export interface CheckpointDraft {
  /** Changes come faster than the disk takes them. Further ones should wait: they would pile up in memory. */
  readonly isFull: boolean
  /** Changes to the newest checkpoint. Each takes some microseconds. */
  put(changes: readonly StateRecordChange[]): void
  /**
   * Writes all that was put as one atomic change; resolves when it will survive a power cut. The log up to its start must be
   * durable on this node's disk by now, not only committed. A rejected write leaves the store unusable: the node stops.
   */
  write(): Promise<void>
}
