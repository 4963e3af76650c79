import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { LogIndex } from '../../../raft/index.js'
import { OwnedFile } from '../files/owned-file.js'
import { readStored } from '../files/read-file.js'
import {
  decodeSegment,
  encodeLogRecord,
  firstIndexOf,
  type LogRecord,
  type SegmentContent,
} from './log-record.js'
import { SyncedFile } from './synced-file.js'

/**
 * A segment's name contains the marker of its records, so that they can be found even if the database is
 * damaged.
 */
export const SEGMENT_NAME = /^(\d{12})-([0-9a-f]{16})\.segment$/
const NUMBER_DIGITS = 12
const UNFINISHED = 'segment.unfinished'

/** One file of the log, with the ranges of writes and indexes that it contains. */
export class Segment {
  readonly path: string
  readonly file: OwnedFile
  firstWrite = Number.POSITIVE_INFINITY
  lastWrite = 0
  lowestIndex: LogIndex = Number.POSITIVE_INFINITY
  highestIndex: LogIndex = 0

  constructor(
    readonly location: string,
    readonly marker: Buffer,
    readonly number: number,
  ) {
    this.path = join(
      location,
      `${String(number).padStart(NUMBER_DIGITS, '0')}-${marker.toString('hex')}.segment`,
    )
    this.file = new OwnedFile(this.path)
  }

  /** Lists the segments in `location`, oldest first. Their ranges are empty until `include` is called. */
  static async list(location: string): Promise<Segment[]> {
    return (await readdir(location)).sort().flatMap((name) => {
      const match = SEGMENT_NAME.exec(name)
      return match === null ? [] : new Segment(location, Buffer.from(match[2]!, 'hex'), Number(match[1]))
    })
  }

  next(): Segment {
    return new Segment(this.location, this.marker, this.number + 1)
  }

  include(record: LogRecord): void {
    this.firstWrite = Math.min(this.firstWrite, record.head.writes)
    this.lastWrite = record.head.writes
    this.lowestIndex = Math.min(this.lowestIndex, firstIndexOf(record))
    this.highestIndex = Math.max(this.highestIndex, record.head.lastIndex)
  }

  async read(readFile = readStored): Promise<SegmentContent> {
    return decodeSegment(this.marker, await readFile(this.path))
  }

  /** Replaces the file by one with these records and no padding. */
  pack(records: readonly LogRecord[]): Promise<void> {
    return this.replace(this.encode(records))
  }

  encode(records: readonly LogRecord[]): Buffer {
    return Buffer.concat(records.map((record) => encodeLogRecord(this.marker, record)))
  }

  /**
   * Replaces the file atomically. The change is durable only once the directory is synced. Only one segment
   * may be replaced at a time.
   */
  async replace(bytes: Buffer): Promise<void> {
    const unfinished = join(this.location, UNFINISHED)
    const file = await SyncedFile.create(unfinished)
    try {
      await file.write([bytes], 0)
    } catch (error) {
      await rm(unfinished, { force: true })
      throw error
    } finally {
      await file.close()
    }
    await this.file.replaceBy(unfinished)
  }

  remove(): Promise<void> {
    return this.file.remove()
  }
}
