import { basename } from 'node:path'
import type { LogIndex } from '../../../raft/index.js'
import { DamagedLogError } from '../../replica/ports/disk-errors.js'
import { decodeBase, encodeHardState, HARD_STATE_KEY, LOG_START_KEY } from './format.js'
import { type LoadedLog, LogReader } from './log-reader.js'
import { firstIndexOf, type LogRecord, type SegmentContent } from './log-record.js'
import { Segment } from './segment.js'

export interface FoundSegment {
  readonly segment: Segment
  /** Whether the log needs any of its records. */
  readonly isNeeded: boolean
  /** This has the needed records without their padding, if the file is sparse or the last one that is needed. */
  packed: Buffer | undefined
}

/** How a file ends. */
interface SegmentEnd extends Pick<SegmentContent, 'tail'> {
  readonly segment: Segment
  /** The number of its last intact write, whether the log needs that or not. */
  readonly lastWrite: number | undefined
}

/** A write that was interrupted, and is not a part of the log. */
export interface TornWrite {
  readonly write: number
  readonly file: string
}

export interface ReplayedLog {
  readonly log: LoadedLog
  /** All segments, oldest first. */
  readonly found: readonly FoundSegment[]
  readonly torn: TornWrite | undefined
}

/**
 * Reads and verifies the segments in `location`, and changes nothing. A write begins only when the one before it is durable, so
 * only the newest can be torn: it is dropped if it looks as an interrupted write leaves it. The caller checks with the write counter
 * that it was not acknowledged. If a write is missing or altered in any other way, this rejects with a `DamagedLogError`.
 *
 * The records of a long log do not fit into the heap together. So each file is read twice: to find the start of the log, and for its entries.
 */
export async function replaySegments(location: string, marker: Buffer): Promise<ReplayedLog> {
  const { segments, base } = await survey(location, marker)
  const replay = new Replay(base)
  const found: FoundSegment[] = []
  const ends: SegmentEnd[] = []
  let packLast = (): void => undefined
  for (const { segment, newestWrite } of segments) {
    const { records, tail, isSparse } = await segment.read()
    const needed = records.filter((record) => replay.take(record))
    if (newestWrite > replay.nextWrite)
      throw damagedLog(
        `write ${replay.nextWrite} is missing or altered, and '${basename(segment.path)}' has later ones`,
      )
    for (const record of needed) segment.include(record)
    const isNeeded = needed.length > 0
    const each = { segment, isNeeded, packed: isSparse ? segment.encode(needed) : undefined }
    found.push(each)
    if (isNeeded) {
      packLast = () => {
        each.packed ??= segment.encode(needed)
      }
      ends.length = 0
    }
    ends.push({ segment, tail, lastWrite: records.at(-1)?.head.writes })
  }
  packLast()
  return { log: replay.finish(), found, torn: tornWriteIn(ends, replay.nextWrite) }
}

/** Finds the segments, the newest write that was begun in each, and the newest base. */
async function survey(location: string, marker: Buffer) {
  const segments: { readonly segment: Segment; readonly newestWrite: number }[] = []
  let newest: { readonly write: number; readonly base: Buffer } | undefined
  for (const segment of await Segment.list(location)) {
    if (!segment.marker.equals(marker)) throw damagedLog(`'${basename(segment.path)}' belongs to another log`)
    const { records, newestWrite } = await segment.read()
    segments.push({ segment, newestWrite })
    for (const { base, head } of records)
      if (base !== undefined && head.writes > (newest?.write ?? -1))
        newest = { write: head.writes, base: Buffer.from(base) }
  }
  if (newest === undefined) throw damagedLog('the write that says where it begins is missing or altered')
  return { segments, base: newest.base }
}

/** Checks what follows the last intact write, which is in the first of these segments. */
function tornWriteIn(ends: readonly SegmentEnd[], write: number): TornWrite | undefined {
  let torn: TornWrite | undefined
  for (const { segment, lastWrite, tail } of ends) {
    const file = basename(segment.path)
    const endsWithStale = lastWrite !== undefined && lastWrite !== write - 1
    if (tail === 'damaged' || endsWithStale)
      throw damagedLog(
        `'${file}' is altered after write ${write - 1}, where a later write may have been acknowledged`,
      )
    if (tail === 'torn') torn ??= { write, file }
  }
  return torn
}

/** Repeats the writes of a log in memory. */
class Replay {
  nextWrite: number
  readonly #reader = new LogReader()
  readonly #firstIndex: LogIndex
  #last: Pick<LogRecord, 'hardState' | 'head'> | undefined
  /** Why the next entry did not continue the log. A later write may still replace it: it may follow a compacted entry that was replaced too. */
  #damage: DamagedLogError | undefined

  constructor(base: Buffer) {
    this.nextWrite = decodeBase(base).firstWrite ?? 0
    this.#reader.take(LOG_START_KEY, base)
    this.#firstIndex = this.#reader.nextIndex
  }

  /** Returns false, and ignores the record, unless it is the next write. */
  take(record: LogRecord): boolean {
    const { hardState, head, entries } = record
    if (head.writes !== this.nextWrite) return false
    this.nextWrite++
    this.#last = { hardState, head }
    const from = Math.max(this.#firstIndex, firstIndexOf(record))
    if (from <= this.#reader.nextIndex) {
      this.#reader.truncate(from)
      this.#damage = undefined
    }
    this.#damage ??= this.#append(entries.slice(from - firstIndexOf(record)))
    return true
  }

  finish(): LoadedLog {
    if (this.#damage !== undefined) throw this.#damage
    const last = this.#last
    if (last !== undefined) this.#reader.take(HARD_STATE_KEY, encodeHardState(last.hardState, last.head))
    return this.#reader.finish()
  }

  #append(values: readonly Buffer[]): DamagedLogError | undefined {
    try {
      for (const value of values) this.#reader.take(this.#reader.nextKey, value)
      return undefined
    } catch (error) {
      if (error instanceof DamagedLogError) return error
      throw error
    }
  }
}

function damagedLog(what: string): DamagedLogError {
  return new DamagedLogError(`the log on disk is damaged: ${what}`)
}
