import { syncDirectory } from '../files/directory.js'
import type { LogRecord } from './log-record.js'
import { paddingAfter } from './sectors.js'
import type { Segment } from './segment.js'
import { SyncedFile } from './synced-file.js'

/** A file is filled in pieces, so that a write of the log never waits for much in the queue of the disk. */
const ZEROS = Buffer.alloc(256 * 1024)

/** A segment that takes writes. It is filled with zeros beforehand, so that a write changes no metadata of the file system. */
export class OpenSegment {
  readonly #file: SyncedFile
  #at = 0
  /** The records without their padding, as long as they take at most half of the file. */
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

  /** Resolves when the file will survive a power cut. Leaves no file if the disk has no room for it. */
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

  /** The share of the zeros that has been overwritten. Beyond 1 the file grows, which is slower but just as durable. */
  get usedShare(): number {
    return this.#at / this.bytes
  }

  async append(record: LogRecord, bytes: Buffer): Promise<void> {
    // To write a part of a block, the kernel might have to read it first.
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

  /** Closes the file, and packs it if it is mostly padding: small writes would otherwise take thirty times their size. */
  async finish(): Promise<void> {
    await this.close()
    if (this.#recordBytes <= this.#packed.length)
      await this.segment.replace(this.#packed.subarray(0, this.#recordBytes))
  }

  close(): Promise<void> {
    return this.#file.close()
  }
}
