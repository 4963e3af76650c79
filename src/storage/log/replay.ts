import { basename } from 'node:path'
import type { LogIndex } from '../../../raft/index.js'
import { DamagedLogError } from '../../replica/ports/disk-errors.js'
import { decodeBase, encodeHardState, HARD_STATE_KEY, LOG_START_KEY } from './format.js'
import { type LoadedLog, LogReader } from './log-reader.js'
import { firstIndexOf, type LogRecord, type SegmentContent } from './log-record.js'
import { Segment } from './segment.js'

export interface FoundSegment {
  readonly segment: Segment
  readonly isNeeded: boolean
  /**
   * The needed records without padding, if the file is to be rewritten. That applies to sparse segments and
   * to the last needed segment.
   */
  packed: Buffer | undefined
}

interface SegmentEnd extends Pick<SegmentContent, 'tail'> {
  readonly segment: Segment
  /** The number of the segment's last intact write, whether or not the log needs it. */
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
 * Reads and verifies the segments in `location`, and changes nothing. A write begins only when the previous
 * one is durable, so only the newest can be torn. A torn write is dropped, and the caller must check with the
 * write counter that it was not acknowledged. Any other missing or altered write rejects with a
 * `DamagedLogError`.
 *
 * A long log does not fit into the heap as records. So each file is read twice: first to find the start of
 * the log, then for its entries.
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

/**
 * Returns the torn write at the end of the log, if any, and throws if the end is damaged. `ends` begins with
 * the segment of the last intact write.
 */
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

/** Replays the writes of a log in memory. */
class Replay {
  nextWrite: number
  readonly #reader = new LogReader()
  readonly #firstIndex: LogIndex
  #last: Pick<LogRecord, 'hardState' | 'head'> | undefined
  /**
   * The error for an entry that did not continue the log. It is thrown only at the end of the replay, because
   * the entry may be a stale one that a later write truncates.
   */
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
