import { join } from 'node:path'
import type { HardState, LogStart } from '../../../raft/index.js'
import { DamagedLogError } from '../../replica/ports/disk-errors.js'
import type { LogPosition } from '../../replica/ports/log-store.js'
import { exists } from '../files/directory.js'
import { readRemains } from '../files/read-file.js'
import { GAP } from '../leveldb/log-file.js'
import { recoverableRows } from '../leveldb/recoverable-rows.js'
import { before, PART_BYTES } from './checksummed-entry.js'
import {
  type DiskIdentity,
  decodeBase,
  decodeEntry,
  decodeHardState,
  decodeIdentity,
  decodeMarker,
  HARD_STATE_KEY,
  type Head,
  IDENTITY_KEY,
  LOG_PREFIX,
  LOG_START_KEY,
  logKey,
  MARKER_KEY,
} from './format.js'
import { firstIndexOf } from './log-record.js'
import { LOG_DATABASE } from './open.js'
import { Segment } from './segment.js'
import { WriteCounter } from './write-counter.js'

/** Where a log ended, and the hard state that was written with its end. */
export interface LogEnd {
  readonly hardState: HardState
  readonly last: LogPosition
}

/** What can still be read of a damaged log of format 1 or 2. Reading changes nothing on disk. */
export class RecoverableLog {
  #identity: DiskIdentity | undefined
  /** The marker of the segments; undefined in format 1. */
  #marker: Buffer | undefined
  #head: (Head & { readonly hardState: HardState }) | undefined
  /** True if unreadable data may contain a head that is newer than `#head`. */
  #mayHideHead = false
  #firstStart: LogStart | undefined
  readonly #entries = new Map<string, { at: LogPosition; previous: LogPosition; checksummed: Buffer }>()
  #acknowledgedWrites: number | undefined

  private constructor() {}

  /** No process may have `directory` open. */
  static async read(directory: string): Promise<RecoverableLog> {
    const log = new RecoverableLog()
    log.#acknowledgedWrites = await acknowledgedWritesIn(directory)
    const location = join(directory, LOG_DATABASE)
    if (!(await exists(location))) return log
    for await (const row of recoverableRows(location)) {
      if (row === GAP) log.#mayHideHead = true
      else log.#take(...row)
    }
    await log.#readSegments(location)
    return log
  }

  get identity(): DiskIdentity | undefined {
    return this.#identity
  }

  /**
   * Where the log ended when it was last written, or undefined if unreadable data may hide a later write,
   * such as a vote.
   */
  get end(): LogEnd | undefined {
    const head = this.#head
    if (head === undefined || this.#mayHideHead) return undefined
    if (this.#acknowledgedWrites === undefined || head.writes < this.#acknowledgedWrites) return undefined
    return { hardState: head.hardState, last: { index: head.lastIndex, term: head.lastTerm } }
  }

  /** The start of the log before anything was compacted, with the first members of the cluster. */
  get firstStart(): LogStart | undefined {
    return this.#firstStart
  }

  /**
   * Implements `IntactParts.logUpTo`. Truncated entries do no harm, because entries are looked up by index
   * and term.
   */
  upTo(last: LogPosition): Buffer[] {
    const entries: Buffer[] = []
    let bytes = 0
    for (let at = last; bytes < PART_BYTES;) {
      const found = this.#entries.get(nameOf(at))
      if (found === undefined) break
      entries.push(found.checksummed)
      bytes += found.checksummed.length
      at = found.previous
    }
    return entries
  }

  /** The end of the most up-to-date log that continues from `start` without a gap. */
  furthestFrom(start: LogPosition): LogPosition {
    const reached = new Set([nameOf(start)])
    let furthest = start
    for (const { at, previous } of [...this.#entries.values()].sort((a, b) => a.at.index - b.at.index)) {
      if (!reached.has(nameOf(previous))) continue
      reached.add(nameOf(at))
      if (at.term >= furthest.term) furthest = at
    }
    return furthest
  }

  /**
   * Reads the segments. If the marker row is missing, a conversion is unfinished or the row is damaged. The
   * segments' entries are then still valid, but do not show where the log ends.
   */
  async #readSegments(location: string): Promise<void> {
    const marker = this.#marker
    if (marker !== undefined) this.#head = undefined
    for (const segment of await Segment.list(location)) {
      if (marker?.equals(segment.marker) === false) continue
      const { records, tail, lastHead, newestWrite } = await segment.read(readRemains)
      for (const record of records) {
        if (record.base !== undefined) this.#take(LOG_START_KEY, record.base)
        for (const [k, value] of record.entries.entries()) this.#take(logKey(firstIndexOf(record) + k), value)
      }
      if (marker === undefined) continue
      for (const record of records) this.#takeHead(record)
      this.#mayHideHead ||= tail !== 'empty' || newestWrite > (this.#head?.writes ?? 0)
      if (lastHead !== undefined) this.#takeHead(lastHead)
    }
  }

  #take(key: string, value: Buffer): void {
    try {
      if (key === HARD_STATE_KEY) this.#takeHead(decodeHardState(value))
      else if (key === MARKER_KEY) this.#marker = decodeMarker(value)
      else if (key === IDENTITY_KEY) this.#identity = decodeIdentity(value)
      else if (key === LOG_START_KEY) this.#takeStart(value)
      else if (key.startsWith(LOG_PREFIX)) this.#takeEntry(key, value)
    } catch (error) {
      if (!(error instanceof DamagedLogError)) throw error
      if (key === HARD_STATE_KEY) this.#mayHideHead = true
    }
  }

  /** Keeps the head with the highest write number, because heads arrive in no particular order. */
  #takeHead({ hardState, head }: { hardState: HardState; head: Head }): void {
    if (head.writes < (this.#head?.writes ?? 0)) return
    this.#head = { ...head, hardState }
    this.#mayHideHead = false
  }

  #takeStart(value: Buffer): void {
    const { start } = decodeBase(value)
    if (start?.index === 0) this.#firstStart = start
  }

  #takeEntry(key: string, value: Buffer): void {
    const logged = decodeEntry(key, value)
    const at = { index: logged.entry.index, term: logged.entry.term }
    if (key === logKey(at.index))
      this.#entries.set(nameOf(at), { at, previous: before(logged), checksummed: value })
  }
}

/** Resolves with undefined if the write counter is missing or damaged. */
async function acknowledgedWritesIn(directory: string): Promise<number | undefined> {
  try {
    const writeCounter = await WriteCounter.open(directory)
    await writeCounter?.close()
    return writeCounter?.acknowledged
  } catch (error) {
    if (error instanceof DamagedLogError) return undefined
    throw error
  }
}

function nameOf({ index, term }: LogPosition): string {
  return `${index}/${term}`
}
