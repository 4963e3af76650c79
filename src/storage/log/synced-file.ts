import { constants } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'

/** A file whose writes are durable once they resolve. */
export class SyncedFile {
  readonly #handle: FileHandle
  readonly #needsSync: boolean

  private constructor(handle: FileHandle, needsSync: boolean) {
    this.#handle = handle
    this.#needsSync = needsSync
  }

  /**
   * Uses `O_DSYNC` on Linux, which writes and syncs in one call. Other systems need `datasync`: on macOS the
   * flag leaves the data in the drive's cache, and Windows lacks it.
   */
  static async open(path: string, flags = 0, platform = process.platform): Promise<SyncedFile> {
    const syncFlag = platform === 'linux' ? constants.O_DSYNC : 0
    return new SyncedFile(await open(path, constants.O_WRONLY | syncFlag | flags), syncFlag === 0)
  }

  /** The name of the new, empty file is durable only when its directory has been synced. */
  static create(path: string): Promise<SyncedFile> {
    return SyncedFile.open(path, constants.O_CREAT | constants.O_TRUNC)
  }

  async write(parts: readonly Buffer[], at: number): Promise<void> {
    const { bytesWritten } = await this.#handle.writev(parts, at)
    // A disk that fills up accepts part of the data, and reports the error on the next write.
    if (bytesWritten < bytesOf(parts))
      await this.write([Buffer.concat(parts).subarray(bytesWritten)], at + bytesWritten)
    else if (this.#needsSync) await this.#handle.datasync()
  }

  close(): Promise<void> {
    return this.#handle.close()
  }
}

export function bytesOf(parts: readonly Buffer[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0)
}
