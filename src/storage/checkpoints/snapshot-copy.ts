import { type FileHandle, open, rm, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { ClosedSnapshotError, type SnapshotChunk } from '../../replica/ports/snapshot.js'
import { isDiskError } from '../files/errors.js'
import { chunkFault, type SnapshotId } from './chunks.js'

/** A copy leaves this much disk space free, so that it never makes a leader hand over for lack of space. */
const FREE_BYTES_MIN = 512 * 1024 * 1024
const FILE_NAME = 'snapshot-copy'

/**
 * The memory limit for all snapshot copies of one node together. A sole copy may exceed it, so that at least
 * one reader can finish.
 */
export const COPIES_IN_MEMORY_BYTES_MAX = 64 * 1024 * 1024

export class CopyMemory {
  bytes = 0
}

interface FileRange {
  readonly position: number
  readonly length: number
}

/**
 * Holds the chunks of a snapshot in an unlinked file. Chunks for which the disk has no room stay in memory,
 * up to `COPIES_IN_MEMORY_BYTES_MAX`. Calls must not overlap.
 */
export class SnapshotCopy {
  readonly #directory: string
  readonly #id: SnapshotId
  readonly #chunks: (FileRange | Uint8Array)[] = []
  readonly #memory: CopyMemory
  #memoryBytes = 0
  #file: FileHandle | undefined
  #fileBytes = 0
  #isComplete = false

  constructor(directory: string, id: SnapshotId, memory: CopyMemory) {
    this.#memory = memory
    this.#directory = directory
    this.#id = id
  }

  get length(): number {
    return this.#chunks.length
  }

  get isComplete(): boolean {
    return this.#isComplete
  }

  /** Rejects with a `ClosedSnapshotError` if neither the disk nor the memory has room. */
  async add({ data, isLast }: SnapshotChunk): Promise<void> {
    this.#chunks.push((await this.#write(data)) ?? this.#keep(data))
    this.#isComplete = isLast
  }

  /**
   * Rejects with a `ClosedSnapshotError` if the file is unreadable. The current checkpoint is still intact,
   * so the reader can start over.
   */
  async chunk(sequence: number): Promise<SnapshotChunk> {
    const stored = this.#chunks[sequence]!
    const data = stored instanceof Uint8Array ? stored : await this.#read(stored)
    return { sequence, isLast: this.#isComplete && sequence === this.length - 1, data }
  }

  async close(): Promise<void> {
    this.#chunks.length = 0
    this.#memory.bytes -= this.#memoryBytes
    this.#memoryBytes = 0
    // Closing may report a failed write, which is ignored because the content is not needed.
    await this.#file?.close().catch(() => undefined)
  }

  #keep(data: Uint8Array): Uint8Array {
    const isAlone = this.#memory.bytes === this.#memoryBytes
    if (!isAlone && this.#memory.bytes + data.length > COPIES_IN_MEMORY_BYTES_MAX)
      throw new ClosedSnapshotError(
        'neither the disk nor the memory has room for another copy of a checkpoint',
      )
    this.#memory.bytes += data.length
    this.#memoryBytes += data.length
    return data
  }

  /** Resolves with undefined if the disk is too full or the write fails. */
  async #write(data: Uint8Array): Promise<FileRange | undefined> {
    try {
      const { bavail, bsize } = await statfs(this.#directory)
      if (bavail * bsize - data.length < FREE_BYTES_MIN) return undefined
      if (this.#file === undefined) {
        const path = join(this.#directory, FILE_NAME)
        this.#file = await open(path, 'w+', 0o600)
        await rm(path)
      }
      const position = this.#fileBytes
      const { bytesWritten: length } = await this.#file.write(data, 0, data.length, position)
      if (length < data.length) return undefined
      this.#fileBytes += length
      return { position, length }
    } catch (error) {
      if (isDiskError(error)) return undefined
      throw error
    }
  }

  async #read({ position, length }: FileRange): Promise<Buffer> {
    const data = Buffer.alloc(length)
    try {
      await this.#file!.read(data, 0, length, position)
    } catch (cause) {
      throw new ClosedSnapshotError("the copy of the checkpoint can't be read", { cause })
    }
    const fault = chunkFault(this.#id, data)
    if (fault !== undefined) throw new ClosedSnapshotError(`the copy of the checkpoint is damaged: ${fault}`)
    return data
  }
}
