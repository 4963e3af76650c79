import { constants } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'

/** A file of which each write survives a power cut once it has resolved. */
export class SyncedFile {
  readonly #handle: FileHandle
  readonly #needsSync: boolean

  private constructor(handle: FileHandle, needsSync: boolean) {
    this.#handle = handle
    this.#needsSync = needsSync
  }

  /**
   * On Linux, `O_DSYNC` writes and syncs in one call. On macOS it leaves the data in the cache of the drive, which `datasync`
   * flushes, and Windows does not have it.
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
    // A disk that fills up takes a part, and reports the error with the next write.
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
