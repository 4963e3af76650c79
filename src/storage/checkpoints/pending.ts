import { failedDisk, failedRead } from '../files/errors.js'
import type { Database, DatabaseBatch } from '../leveldb/database.js'
import { exclusively } from '../leveldb/exclusive.js'
import { type LevelRow, readRows } from '../leveldb/read-rows.js'
import { takeBatch, writeBatch } from '../leveldb/reused-batches.js'
import {
  CHECKPOINT_KEY,
  type Checkpoint,
  damaged,
  encodeCheckpoint,
  PENDING_ROWS,
  recordKey,
  rowKey,
} from './format.js'

/**
 * Batches are kept small, because LevelDB copies a growing batch whenever its size doubles. At 64 MiB, that
 * blocks the event loop for 70 ms.
 */
export const BATCH_BYTES_MAX = 4 * 1024 * 1024
/** Marks a pending deletion. A record is never empty, because it has a checksum. */
const DELETED = Buffer.alloc(0)
const PENDING_PREFIX = PENDING_ROWS.gt
/** The pending changes are applied in parts of this size, each a few milliseconds of work. */
const PART_SIZE = { rows: 1_024, bytes: 1024 * 1024 }

/**
 * The pending changes of the checkpoint that is being prepared. Each batch is written as soon as it is full.
 */
export class PendingChanges {
  readonly #database: Database
  #batch: DatabaseBatch | undefined
  #bytes = 0
  /** Batches are written one at a time, to leave room in the thread pool for the Raft log. */
  #written: Promise<void> = Promise.resolve()
  #unwrittenBatches = 0

  constructor(database: Database) {
    this.#database = database
  }

  /** True if a full batch is waiting behind the batch that is being written. */
  get isFull(): boolean {
    return this.#unwrittenBatches > 1
  }

  /** An undefined `checksummed` deletes the record. */
  put(key: string, checksummed: Buffer | undefined): void {
    this.#batch ??= takeBatch(this.#database)
    this.#batch.put(PENDING_PREFIX + key, checksummed ?? DELETED)
    this.#bytes += key.length + (checksummed?.length ?? 0)
    if (this.#bytes >= BATCH_BYTES_MAX) this.#flush()
  }

  /** Resolves when all changes are durable. */
  async write(): Promise<void> {
    this.#flush()
    await this.#written
  }

  #flush(): void {
    const batch = this.#batch
    if (batch === undefined) return
    this.#unwrittenBatches++
    this.#written = this.#written.then(() => writeBatch(batch)).finally(() => this.#unwrittenBatches--)
    // Ignore the rejection here, because `write` reports it.
    this.#written.catch(() => undefined)
    this.#batch = undefined
    this.#bytes = 0
  }
}

/**
 * Applies the pending changes to the records if they belong to the checkpoint, and drops them otherwise. This
 * is safe to interrupt and repeat. Resolves with the checkpoint that is then on disk. Rejects with a
 * `FailedDiskError` or a `DamagedRecordsError`.
 */
export async function settlePending(
  database: Database,
  checkpoint: Checkpoint | undefined,
): Promise<Checkpoint | undefined> {
  const isComplete = checkpoint?.hasPending === true
  let rows = await pendingAfter(database, PENDING_PREFIX)
  while (rows.length > 0) {
    await settle(database, rows, isComplete)
    rows = await pendingAfter(database, rows.at(-1)![0])
  }
  if (!isComplete) return checkpoint
  const settled = { ...checkpoint, hasPending: false }
  await written(
    exclusively(database, () => database.put(CHECKPOINT_KEY, encodeCheckpoint(settled), { sync: true })),
  )
  return settled
}

async function pendingAfter(database: Database, gt: string): Promise<LevelRow[]> {
  try {
    return await readRows(database, { ...PENDING_ROWS, gt }, PART_SIZE)
  } catch (error) {
    throw failedRead(error, (what, options) => damaged(CHECKPOINT_KEY, what, options))
  }
}

/**
 * The batch is synced. Otherwise LevelDB could lose it, yet keep the later write that clears `hasPending`.
 */
async function settle(database: Database, rows: readonly LevelRow[], isComplete: boolean): Promise<void> {
  const batch = takeBatch(database)
  for (const [row, value] of rows) {
    const target = rowKey(recordKey(row))
    if (isComplete && value.length === 0) batch.del(target)
    else if (isComplete) batch.put(target, value)
    batch.del(row)
  }
  await written(writeBatch(batch))
}

async function written(write: Promise<void>): Promise<void> {
  try {
    await write
  } catch (error) {
    throw failedDisk(error)
  }
}
