import { assert, type LogStart } from '../../../raft/index.js'
import type { CheckpointDraft } from '../../replica/ports/record-store.js'
import type { StateRecordChange } from '../../replica/ports/state-record.js'
import { checksumOf } from '../files/checksum.js'
import type { Database, DatabaseBatch } from '../leveldb/database.js'
import { takeBatch, writeBatch } from '../leveldb/reused-batches.js'
import type { Checksums } from './checksums.js'
import { CHECKPOINT_KEY, encodeCheckpoint, encodeRecord, rowKey } from './format.js'
import { BATCH_BYTES_MAX, PendingChanges, settlePending } from './pending.js'

/**
 * A checkpoint that is being prepared. Its changes wait in a LevelDB batch, outside the heap.
 *
 * A typical checkpoint is one batch. Changes that don't fit are written beforehand as pending changes. These
 * form a redo log, which is applied to the records once the checkpoint is committed.
 */
export class LevelDraft implements CheckpointDraft {
  readonly start: LogStart
  readonly #database: Database
  readonly #checksums: Checksums
  /** This batch is written last, and commits the checkpoint. */
  readonly #batch: DatabaseBatch
  #bytes = 0
  /** False once `write` is called. The batch must then stay untouched, because the next draft reuses it. */
  #isOpen = true
  #pending: PendingChanges | undefined

  /** `checksums` must be those of the newest checkpoint. The draft updates them in place. */
  constructor(database: Database, checksums: Checksums, start: LogStart) {
    this.start = start
    this.#database = database
    this.#batch = takeBatch(database)
    this.#checksums = checksums
  }

  get isFull(): boolean {
    return this.#pending?.isFull ?? false
  }

  put(changes: readonly StateRecordChange[]): void {
    assert(this.#isOpen, 'a written draft does not change')
    for (const { key, value } of changes) {
      const checksummed = value && encodeRecord(key, value)
      if (checksummed === undefined) this.#checksums.delete(key)
      else this.#checksums.set(key, checksumOf(checksummed))
      this.#bytes += key.length + (checksummed?.length ?? 0)
      if (this.#bytes > BATCH_BYTES_MAX) this.#pending ??= new PendingChanges(this.#database)
      if (this.#pending !== undefined) this.#pending.put(key, checksummed)
      else if (checksummed === undefined) this.#batch.del(rowKey(key))
      else this.#batch.put(rowKey(key), checksummed)
    }
  }

  /**
   * Commits the checkpoint. It first waits for `unread`, which resolves when nobody reads the old records.
   * Pending changes are written earlier, because readers do not see them.
   */
  async write(unread?: Promise<void>): Promise<void> {
    assert(this.#isOpen, 'a draft is written once')
    this.#isOpen = false
    const hasPending = this.#pending !== undefined
    const checkpoint = { start: this.start, totals: this.#checksums.totals, hasPending }
    await this.#pending?.write()
    await unread
    this.#batch.put(CHECKPOINT_KEY, encodeCheckpoint(checkpoint))
    await writeBatch(this.#batch)
    if (hasPending) await settlePending(this.#database, checkpoint)
  }
}
