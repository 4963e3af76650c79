import { basename } from 'node:path'
import { DamagedLogError } from '../../replica/ports/disk-errors.js'
import { decodeBase, encodeHardState, HARD_STATE_KEY, LOG_START_KEY } from './format.js'
import { type LoadedLog, LogReader } from './log-reader.js'
import { firstIndexOf, type LogRecord, type SegmentContent } from './log-record.js'
import { Segment } from './segment.js'

export interface FoundSegment extends SegmentContent {
  readonly segment: Segment
}

/** A write that was interrupted, and is not a part of the log. */
export interface TornWrite {
  readonly write: number
  readonly file: string
}

export interface ReplayedLog {
  readonly log: LoadedLog
  /** All segments, oldest first, each with only those records that the log still needs. */
  readonly found: readonly FoundSegment[]
  readonly torn: TornWrite | undefined
}

/**
 * Reads and verifies the segments in `location`, and changes nothing. A write begins only when the one before it is durable, so
 * only the newest can be torn: it is dropped if it looks as an interrupted write leaves it. The caller checks with the write counter
 * that it was not acknowledged. If a write is missing or altered in any other way, this rejects with a `DamagedLogError`.
 */
export async function replaySegments(location: string, marker: Buffer): Promise<ReplayedLog> {
  const all: FoundSegment[] = []
  for (const segment of await Segment.list(location)) {
    if (!segment.marker.equals(marker)) throw damagedLog(`'${basename(segment.path)}' belongs to another log`)
    all.push({ segment, ...(await segment.read()) })
  }
  const base = newestBase(all)
  let next = decodeBase(base).firstWrite ?? 0
  const found = all.map((each) => {
    const records: LogRecord[] = []
    for (const record of each.records) {
      if (record.head.writes !== next) continue
      records.push(record)
      each.segment.include(record)
      next++
    }
    if (each.newestWrite <= next) return { ...each, records }
    throw damagedLog(
      `write ${next} is missing or altered, and '${basename(each.segment.path)}' has later ones`,
    )
  })
  return {
    log: replay(
      base,
      found.flatMap(({ records }) => records),
    ),
    found,
    torn: tornWriteIn(all.slice(found.map(({ records }) => records.length > 0).lastIndexOf(true)), next),
  }
}

/** Checks what follows the last intact write, which is in the first of these segments. */
function tornWriteIn(segments: readonly FoundSegment[], write: number): TornWrite | undefined {
  let torn: TornWrite | undefined
  for (const { segment, records, tail } of segments) {
    const file = basename(segment.path)
    const endsWithStale = records.length > 0 && records.at(-1)!.head.writes !== write - 1
    if (tail === 'damaged' || endsWithStale)
      throw damagedLog(
        `'${file}' is altered after write ${write - 1}, where a later write may have been acknowledged`,
      )
    if (tail === 'torn') torn ??= { write, file }
  }
  return torn
}

function newestBase(all: readonly FoundSegment[]): Buffer {
  const withBase = all.flatMap(({ records }) => records.filter(({ base }) => base !== undefined))
  const base = withBase.sort((a, b) => b.head.writes - a.head.writes)[0]?.base
  if (base === undefined) throw damagedLog('the write that says where it begins is missing or altered')
  return base
}

function replay(base: Buffer, records: readonly LogRecord[]): LoadedLog {
  const firstIndex = (decodeBase(base).start?.index ?? 0) + 1
  const values: Buffer[] = []
  for (const record of records) {
    const offset = firstIndexOf(record) - firstIndex
    values.splice(Math.max(0, offset))
    for (const value of record.entries.slice(Math.max(0, -offset))) values.push(value)
  }
  const { hardState, head } = records.at(-1)!
  const reader = new LogReader()
  reader.take(HARD_STATE_KEY, encodeHardState(hardState, head))
  reader.take(LOG_START_KEY, base)
  for (const value of values) reader.take(reader.nextKey, value)
  return reader.finish()
}

function damagedLog(what: string): DamagedLogError {
  return new DamagedLogError(`the log on disk is damaged: ${what}`)
}
