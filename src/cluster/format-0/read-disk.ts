import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { RecoveredDisk } from '../../replica/ports/node-disk.js'
import type { StateRecord } from '../../replica/ports/state-record.js'
import { openRecords } from '../../storage/checkpoints/directories.js'
import * as checkpoints from '../../storage/checkpoints/format.js'
import { verifyTotals } from '../../storage/checkpoints/load.js'
import { NO_RECORDS, plus } from '../../storage/checkpoints/totals.js'
import { checksumOf, withChecksum } from '../../storage/files/checksum.js'
import { exists } from '../../storage/files/directory.js'
import { failedRead } from '../../storage/files/errors.js'
import { type Database, openDatabase } from '../../storage/leveldb/database.js'
import * as log from '../../storage/log/format.js'
import { LOG_DATABASE } from '../../storage/log/index.js'
import { type LoadedLog, LogReader } from '../../storage/log/log-reader.js'
import { checkConsistency } from '../../storage/node-disk/consistency-check.js'
import { WITNESS } from './directory.js'
import { contentOf, isOldValue } from './values.js'

const WITNESS_SLOTS_AT = [0, 4096]
const WITNESS_BYTES = 11

export interface OldDisk extends RecoveredDisk {
  readonly identity: log.DiskIdentity
  readonly records: readonly StateRecord[]
}

/**
 * Reads and verifies the databases in `copy`, which it may modify, against the write counter in `original`.
 * Rejects with a `DamagedDiskError` or an error of `openDatabase`.
 */
export async function readOldDisk(original: string, copy: string): Promise<OldDisk> {
  if (!(await exists(join(copy, LOG_DATABASE)))) throw log.missingFile(LOG_DATABASE)
  const { identity, loaded } = await readLog(copy)
  const acknowledged = acknowledgedIn(await readFile(join(original, WITNESS)))
  if (loaded.head.writes < acknowledged)
    throw log.damaged(log.HARD_STATE_KEY, `write ${acknowledged} was acknowledged, and is lost`)
  const disk = { ...loaded, identity, ...(await readCheckpoint(copy, loaded.generation)) }
  checkConsistency(disk)
  return disk
}

/** Apart from its first byte, each value of the log has the current layout. */
async function readLog(directory: string): Promise<{ identity: log.DiskIdentity; loaded: LoadedLog }> {
  const reader = new LogReader()
  let identity: log.DiskIdentity | undefined
  const database = await openDatabase({ directory, name: LOG_DATABASE, first: [], damaged: log.damaged })
  for (const [key, old] of await rowsOf(database, log.damaged)) {
    if (!isOldValue(key, old)) throw log.damaged(key, 'its checksum does not match')
    const value = withChecksum(key, old)
    if (key === log.IDENTITY_KEY) identity = log.decodeIdentity(value)
    else reader.take(key, value)
  }
  if (identity === undefined) throw log.damaged(log.IDENTITY_KEY, 'it is missing')
  return { identity, loaded: reader.finish() }
}

async function readCheckpoint(
  directory: string,
  generation: number,
): Promise<Pick<OldDisk, 'checkpoint' | 'records'>> {
  const records: StateRecord[] = []
  let checkpoint: checkpoints.Checkpoint | undefined
  let totals = NO_RECORDS
  for (const [row, value] of await rowsOf(await openRecords(directory, generation), checkpoints.damaged)) {
    const key = row === checkpoints.CHECKPOINT_KEY ? row : checkpoints.recordKey(row)
    if (!isOldValue(key, value)) throw checkpoints.damaged(key, 'its checksum does not match')
    if (row === checkpoints.CHECKPOINT_KEY) checkpoint = JSON.parse(contentOf(value).toString())
    else {
      records.push({ key, value: contentOf(value) })
      totals = plus(totals, checksumOf(value))
    }
  }
  verifyTotals(checkpoint, totals)
  return { checkpoint: checkpoint?.start, records }
}

async function rowsOf(
  database: Database,
  damaged: (key: string, what: string, options: ErrorOptions) => Error,
): Promise<[string, Buffer][]> {
  try {
    return await database.iterator().all()
  } catch (error) {
    throw failedRead(error, (what, options) => damaged('files', what, options))
  } finally {
    await database.close()
  }
}

function acknowledgedIn(witness: Buffer): number {
  const slots = WITNESS_SLOTS_AT.map((at) => witness.subarray(at, at + WITNESS_BYTES))
  const counts = slots
    .filter((slot) => isOldValue(WITNESS, slot))
    .map((slot) => contentOf(slot).readUIntBE(0, 6))
  if (counts.length === 0) throw log.damaged(WITNESS, 'neither slot of this file can be read')
  return Math.max(...counts)
}
