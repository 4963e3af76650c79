import { DamagedLogError } from '../../replica/ports/disk-errors.js'
import type { LogPosition } from '../../replica/ports/log-store.js'
import type { Database } from '../leveldb/database.js'
import { failedRead } from '../leveldb/errors.js'
import { readRows } from '../leveldb/read-rows.js'
import { damaged, decodeEntry, LOG_PREFIX, type LoggedEntry, logKey } from './format.js'

/** About how many bytes of entries `IntactParts.logUpTo` gives at a time. */
export const PART_BYTES = 256 * 1024
const ROWS_PER_READ = 256

/** Peers send each other entries as they are on disk. Throws a `DamagedLogError` if the bytes are not the entry at this position. */
export function decodeChecksummed(checksummed: Uint8Array, { index, term }: LogPosition): LoggedEntry {
  const value = Buffer.from(checksummed.buffer, checksummed.byteOffset, checksummed.length)
  const logged = decodeEntry(logKey(index), value)
  if (logged.entry.index === index && logged.entry.term === term) return logged
  throw new DamagedLogError(
    `entry ${index} of term ${term} was expected, and entry ${logged.entry.index} of term ${logged.entry.term} was found`,
  )
}

/** The position of the entry before this one. */
export function before({ entry, previousTerm }: LoggedEntry): LogPosition {
  return { index: entry.index - 1, term: previousTerm }
}

/** As `IntactParts.logUpTo`, of a log that is intact. Rejects with a `DamagedLogError` or a `FailedDiskError`. */
export async function checksummedUpTo(database: Database, last: LogPosition): Promise<Buffer[]> {
  const iterator = readRows(database, { gt: LOG_PREFIX, lte: logKey(last.index), reverse: true }, PART_BYTES)
  try {
    const entries: Buffer[] = []
    let at = last
    for (let bytes = 0; bytes < PART_BYTES; ) {
      const rows = await iterator.nextv(ROWS_PER_READ)
      if (rows.length === 0) break
      for (const [key, checksummed] of rows) {
        const logged = decodeEntry(key, checksummed)
        if (key !== logKey(at.index) || logged.entry.term !== at.term) return entries
        entries.push(checksummed)
        bytes += checksummed.length
        at = before(logged)
      }
    }
    return entries
  } catch (error) {
    throw failedRead(error, (what, options) => damaged(logKey(last.index), what, options))
  } finally {
    await iterator.close()
  }
}
