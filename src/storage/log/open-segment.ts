import { syncDirectory } from '../files/directory.js'
import type { LogRecord } from './log-record.js'
import { paddingAfter } from './sectors.js'
import type { Segment } from './segment.js'
import { SyncedFile } from './synced-file.js'

/**
 * A new segment is zero-filled in pieces of this size, so that a write of the log never queues behind much
 * data.
 */
const ZEROS = Buffer.alloc(256 * 1024)

/**
 * A segment that is open for writing. It is filled with zeros beforehand, so that a write changes no file
 * system metadata.
 */
export class OpenSegment {
  readonly #file: SyncedFile
  #at = 0
  /**
   * A copy of the records without padding. If they fit into this buffer, `finish` replaces the file with it.
   */
  readonly #packed: Buffer
  #recordBytes = 0

  private constructor(
    readonly segment: Segment,
    readonly bytes: number,
    file: SyncedFile,
  ) {
    this.#file = file
    this.#packed = Buffer.allocUnsafeSlow(bytes / 2)
  }

  /** Resolves when the file is durable. Leaves no file behind if it fails. */
  static async create(segment: Segment, bytes: number): Promise<OpenSegment> {
    const file = await SyncedFile.create(segment.path)
    try {
      for (let at = 0; at < bytes; at += ZEROS.length) await file.write([ZEROS.subarray(0, bytes - at)], at)
      await syncDirectory(segment.location)
      await segment.file.remember()
      return new OpenSegment(segment, bytes, file)
    } catch (error) {
      await file.close()
      await segment.remove()
      throw error
    }
  }

  /**
   * The fraction of the preallocated space that is used. Beyond 1 the file grows, which is slower but just as
   * durable.
   */
  get usedShare(): number {
    return this.#at / this.bytes
  }

  async append(record: LogRecord, bytes: Buffer): Promise<void> {
    // Write whole blocks, because the kernel might have to read a block before writing part of it.
    const padding = ZEROS.subarray(0, paddingAfter(bytes.length))
    const at = this.#at
    const written = this.#file.write([bytes, padding], at)
    if (this.#recordBytes + bytes.length <= this.#packed.length) this.#packed.set(bytes, this.#recordBytes)
    this.#recordBytes += bytes.length
    this.#at += bytes.length + padding.length
    this.segment.include(record)
    await written
    this.segment.file.expect(this.segment.marker, at)
  }

  /**
   * Closes the file, and rewrites it without padding if it is mostly padding. Small writes would otherwise
   * take thirty times their size.
   */
  async finish(): Promise<void> {
    await this.close()
    if (this.#recordBytes <= this.#packed.length)
      await this.segment.replace(this.#packed.subarray(0, this.#recordBytes))
  }

  close(): Promise<void> {
    return this.#file.close()
  }
}
