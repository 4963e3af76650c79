import type { LogIndex } from '../../../raft/index.js'
import { DamagedLogError } from '../../replica/ports/disk-errors.js'
import type { LogPosition } from '../../replica/ports/log-store.js'
import { codeOf, failedDisk } from '../files/errors.js'
import { decodeEntry, type LoggedEntry, logKey } from './format.js'
import { firstIndexOf } from './log-record.js'
import type { Segment } from './segment.js'

/** The approximate size of the entries that one call of `IntactParts.logUpTo` returns. */
export const PART_BYTES = 256 * 1024

/**
 * Decodes an entry that a peer has sent in its on-disk form. Throws a `DamagedLogError` if it is not the
 * entry at this position.
 */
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

/**
 * Implements `IntactParts.logUpTo` for an intact log. Rejects with a `DamagedLogError` or a
 * `FailedDiskError`.
 */
export async function checksummedUpTo(
  segments: readonly Segment[],
  startIndex: LogIndex,
  last: LogPosition,
): Promise<Buffer[]> {
  const entries: Buffer[] = []
  let [at, bytes] = [last, 0]
  for (const segment of [...segments].reverse()) {
    if (at.index < segment.lowestIndex || at.index > segment.highestIndex) continue
    for (const [index, checksummed] of (await entriesIn(segment)).reverse()) {
      if (index !== at.index) continue
      const logged = decodeEntry(logKey(index), checksummed)
      if (index <= startIndex || logged.entry.term !== at.term || bytes >= PART_BYTES) return entries
      entries.push(checksummed)
      bytes += checksummed.length
      at = before(logged)
    }
  }
  return entries
}

/** Resolves with no entries if a compaction has just removed the segment. */
async function entriesIn(segment: Segment): Promise<(readonly [LogIndex, Buffer])[]> {
  try {
    const { records } = await segment.read()
    return records.flatMap((record) =>
      record.entries.map((value, k) => [firstIndexOf(record) + k, value] as const),
    )
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return []
    throw failedDisk(error)
  }
}
