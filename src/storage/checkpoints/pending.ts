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

/** LevelDB copies a batch whenever it has doubled. At 64 MiB, that blocks the event loop for 70 ms. */
export const BATCH_BYTES_MAX = 4 * 1024 * 1024
/** A deletion that is pending. A record has a checksum, and so is never empty. */
const DELETED = Buffer.alloc(0)
const PENDING_PREFIX = PENDING_ROWS.gt
/** Read at a time: some milliseconds of work. */
const PART_SIZE = { rows: 1_024, bytes: 1024 * 1024 }

/** Pending changes of the checkpoint that is being prepared. Each batch is written as soon as it is full. */
export class PendingChanges {
  readonly #database: Database
  #batch: DatabaseBatch | undefined
  #bytes = 0
  /** One at a time: the log of the node needs the threads that write, too. */
  #written: Promise<void> = Promise.resolve()
  #unwrittenBatches = 0

  constructor(database: Database) {
    this.#database = database
  }

  /** A full batch waits for the one that is being written. */
  get isFull(): boolean {
    return this.#unwrittenBatches > 1
  }

  /** `checksummed`: the new value of the record; undefined: it is deleted. */
  put(key: string, checksummed: Buffer | undefined): void {
    this.#batch ??= takeBatch(this.#database)
    this.#batch.put(PENDING_PREFIX + key, checksummed ?? DELETED)
    this.#bytes += key.length + (checksummed?.length ?? 0)
    if (this.#bytes >= BATCH_BYTES_MAX) this.#flush()
  }

  /** Resolves when all of them will survive a power cut. */
  async write(): Promise<void> {
    this.#flush()
    await this.#written
  }

  #flush(): void {
    const batch = this.#batch
    if (batch === undefined) return
    this.#unwrittenBatches++
    this.#written = this.#written.then(() => writeBatch(batch)).finally(() => this.#unwrittenBatches--)
    // `write` reports it.
    this.#written.catch(() => undefined)
    this.#batch = undefined
    this.#bytes = 0
  }
}

/**
 * Makes the pending changes those of the records, if the checkpoint is complete; otherwise they are dropped. It can be
 * interrupted at any time, and repeated. Returns the checkpoint as it is now on disk. Rejects with a `FailedDiskError`, or a
 * `DamagedRecordsError`.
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

/** Synced: LevelDB may otherwise lose this, and keep what comes after it, such as the checkpoint without `hasPending`. */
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
