import type { StateRecord } from '../../replica/ports/state-record.js'
import { checksumOf } from '../files/checksum.js'
import { failedRead } from '../files/errors.js'
import type { Database } from '../leveldb/database.js'
import { rowsIn } from '../leveldb/read-rows.js'
import { Checksums } from './checksums.js'
import {
  CHECKPOINT_KEY,
  type Checkpoint,
  damaged,
  decodeCheckpoint,
  decodeRecord,
  RECORD_ROWS,
  recordKey,
} from './format.js'
import { settlePending } from './pending.js'
import { areEqual, type Totals } from './totals.js'

const READ_SIZE = { rows: 256, bytes: 1024 * 1024 }

export interface LoadedRecords {
  readonly checkpoint: Checkpoint | undefined
  readonly checksums: Checksums
}

/**
 * Reads and verifies all records, one batch per turn of the event loop. Rejects with a `DamagedRecordsError`
 * if a record was altered, or if the totals differ from the checkpoint's.
 */
export async function loadRecords(
  database: Database,
  take: (records: readonly StateRecord[]) => void,
): Promise<LoadedRecords> {
  const checkpoint = await settlePending(database, await readCheckpoint(database))
  try {
    const checksums = await readAll(database, take)
    verifyTotals(checkpoint, checksums.totals)
    return { checkpoint, checksums }
  } catch (error) {
    throw failedRead(error, (what, options) => damaged(CHECKPOINT_KEY, what, options))
  }
}

async function readCheckpoint(database: Database): Promise<Checkpoint | undefined> {
  try {
    const row = await database.get(CHECKPOINT_KEY)
    return row === undefined ? undefined : decodeCheckpoint(row)
  } catch (error) {
    throw failedRead(error, (what, options) => damaged(CHECKPOINT_KEY, what, options))
  }
}

async function readAll(
  database: Database,
  take: (records: readonly StateRecord[]) => void,
): Promise<Checksums> {
  const checksums = new Checksums()
  for await (const rows of rowsIn(database, RECORD_ROWS, READ_SIZE)) {
    take(
      rows.map(([row, checksummed]) => {
        const record = decodeRecord(recordKey(row), checksummed)
        checksums.set(record.key, checksumOf(checksummed))
        return record
      }),
    )
  }
  return checksums
}

/** Throws a `DamagedRecordsError` unless the totals that were `found` match the checkpoint. */
export function verifyTotals(checkpoint: Checkpoint | undefined, found: Totals): void {
  if (checkpoint === undefined) {
    if (found.count > 0) throw damaged(CHECKPOINT_KEY, `it is missing, but there are ${found.count} records`)
    return
  }
  const { totals, start } = checkpoint
  if (areEqual(totals, found)) return
  throw damaged(
    CHECKPOINT_KEY,
    `the checkpoint of entry ${start.index} has ${totals.count} records with sum ${totals.sum}, but ${found.count} with sum ${found.sum} were found: some are missing, outdated or should have been deleted`,
  )
}
