import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { Clock, Timer } from '../../platform/clock.js'
import { DataError } from '../../platform/data-error.js'
import { exists } from '../files/directory.js'
import { isDiskError } from '../files/errors.js'
import { type FileChange, OwnedFile } from '../files/owned-file.js'
import { LOG_DATABASE, WRITE_COUNTER } from '../log/index.js'
import type { IdentityFile } from './identity-file.js'
import type { LevelNodeDisk } from './level-node-disk.js'

/** An idle node checks less often, because a check takes about twenty file system calls. */
const INTERVAL_MS = { writing: 1_000, idle: 5_000 } as const

export class LostDirectoryError extends DataError {
  override readonly name = 'LostDirectoryError'

  constructor(path: string, change: FileChange) {
    super(
      `${path} has been ${change} since this node opened it: what it has written since may be lost with this process. If the directory was moved, move it back; then start the node again`,
    )
  }
}

/** LevelDB keeps these files as long as it is open. */
const PERMANENT = /^(LOCK|CURRENT|MANIFEST-\d+)$/
/** LevelDB creates and removes these files, and never uses a name twice. */
const NUMBERED = /^\d+\.(log|ldb)$/

/**
 * Detects that the data directory was removed or replaced under the running node. Writes would not fail,
 * because the operating system lets a process keep writing to removed files.
 */
export class DirectoryCheck {
  readonly #disk: LevelNodeDisk
  readonly #files: readonly OwnedFile[]
  readonly #logDatabase: DatabaseCheck
  #records: DatabaseCheck

  private constructor(directory: string, disk: LevelNodeDisk, files: readonly OwnedFile[]) {
    this.#disk = disk
    this.#files = files
    this.#logDatabase = new DatabaseCheck(join(directory, LOG_DATABASE))
    this.#records = new DatabaseCheck(disk.records.location)
  }

  /** Call this right after the directory has been opened. */
  static async of(directory: string, disk: LevelNodeDisk, identity: IdentityFile): Promise<DirectoryCheck> {
    const files = [new OwnedFile(directory), new OwnedFile(join(directory, WRITE_COUNTER)), identity.file]
    for (const file of files) await file.remember()
    const check = new DirectoryCheck(directory, disk, files)
    await check.#check()
    return check
  }

  /**
   * Checks periodically until `onLost` is called or the returned function stops it. Checks are more frequent
   * while `lastIndex` changes.
   */
  watch(clock: Clock, lastIndex: () => number, onLost: (error: unknown) => void): () => void {
    let timer: Timer
    let isStopped = false
    let checkedIndex: number | undefined
    const checkLater = (): void => {
      const delayMs = checkedIndex === lastIndex() ? INTERVAL_MS.idle : INTERVAL_MS.writing
      checkedIndex = lastIndex()
      timer = clock.after(delayMs, () => void check())
    }
    const check = async (): Promise<void> => {
      const error = await this.#check().catch(unlessDiskError)
      if (isStopped) return
      if (error === undefined) checkLater()
      else onLost(error)
    }
    checkLater()
    return () => {
      isStopped = true
      timer.cancel()
    }
  }

  async #check(): Promise<LostDirectoryError | undefined> {
    return (
      (await lossAmong(this.#files)) ??
      (await this.#logDatabase.check()) ??
      (await lossAmong(this.#disk.log.files)) ??
      (await this.#checkRecords())
    )
  }

  /**
   * Checks the checkpoint database. Installing a snapshot may replace it during the check, which is not a
   * loss.
   */
  async #checkRecords(): Promise<LostDirectoryError | undefined> {
    const { location } = this.#disk.records
    if (location !== this.#records.location) this.#records = new DatabaseCheck(location)
    const loss = await this.#records.check()
    return location === this.#disk.records.location ? loss : undefined
  }
}

/** Checks the files of an open LevelDB for changes since each was first seen. */
class DatabaseCheck {
  /** The known files by name, beginning with the directory itself. */
  readonly #files = new Map<string, OwnedFile>()

  constructor(readonly location: string) {}

  async check(): Promise<LostDirectoryError | undefined> {
    for (const [name, file] of this.#files) {
      const change = await file.foreignChange()
      if (change === 'removed' && NUMBERED.test(name)) this.#files.delete(name)
      else if (change !== undefined) return new LostDirectoryError(file.path, change)
    }
    if (!(await exists(this.location))) return new LostDirectoryError(this.location, 'removed')
    const names = (await readdir(this.location)).filter((name) => PERMANENT.test(name) || NUMBERED.test(name))
    for (const name of ['.', ...names].filter((each) => !this.#files.has(each)))
      this.#files.set(name, await new OwnedFile(join(this.location, name)).remember())
    const hasLog = [...this.#files.keys()].some((name) => name.endsWith('.log'))
    return hasLog ? undefined : new LostDirectoryError(join(this.location, '*.log'), 'removed')
  }
}

async function lossAmong(files: readonly OwnedFile[]): Promise<LostDirectoryError | undefined> {
  for (const file of files) {
    const change = await file.foreignChange()
    if (change !== undefined) return new LostDirectoryError(file.path, change)
  }
  return undefined
}

/**
 * Ignores disk errors: a directory that can't be read at the moment is not lost, and the next write detects a
 * failed disk.
 */
function unlessDiskError(error: unknown): unknown {
  return isDiskError(error) ? undefined : error
}
