import { readdir, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Clock, Timer } from '../../platform/clock.js'
import { DataError } from '../../platform/data-error.js'
import { codeOf, isDiskError } from '../leveldb/errors.js'
import { LOG_DATABASE, type SegmentLogStore, WRITE_COUNTER } from '../log/index.js'

const INTERVAL_MS = 1_000

/** The data directory of a running node, or files in it, have been removed, renamed or replaced. */
export class LostDirectoryError extends DataError {
  override readonly name = 'LostDirectoryError'

  constructor(path: string, what: string) {
    super(
      `${path} ${what} since this node opened it: what it has written since may be lost with this process. If the directory was moved, move it back; then start the node again`,
    )
  }
}

/** In the data directory: the same files as long as a node has it open. */
const PERMANENT = ['.', WRITE_COUNTER, LOG_DATABASE, join(LOG_DATABASE, 'LOCK')]
/** LevelDB replaces these files from time to time, and a snapshot replaces the records. Some of each kind always exist. */
const PRESENT: readonly (readonly [files: string, kind: RegExp])[] = [
  [join(LOG_DATABASE, 'CURRENT'), /^CURRENT$/],
  [join(LOG_DATABASE, 'MANIFEST-*'), /^MANIFEST-/],
  [join(LOG_DATABASE, '*.log'), /\.log$/],
  ['records-*', /^records-/],
]

/**
 * Notices that a data directory is no longer the one that this process writes to: the operating system lets it continue to write
 * to files that were removed. LevelDB itself notices a missing table when it reads it next.
 */
export class DirectoryCheck {
  readonly #directory: string
  readonly #log: SegmentLogStore
  readonly #opened: ReadonlyMap<string, string>

  private constructor(directory: string, log: SegmentLogStore, opened: ReadonlyMap<string, string>) {
    this.#directory = directory
    this.#log = log
    this.#opened = opened
  }

  /** To be called when the directory has just been opened. */
  static async of(directory: string, log: SegmentLogStore): Promise<DirectoryCheck> {
    const opened = new Map<string, string>()
    for (const name of PERMANENT) opened.set(name, (await fileIdOf(join(directory, name))) ?? '')
    return new DirectoryCheck(directory, log, opened)
  }

  /** Checks every second, until `onLost` has been called, or the function that this returns. */
  watch(clock: Clock, onLost: (error: unknown) => void): () => void {
    let timer: Timer
    let isStopped = false
    const check = async (): Promise<void> => {
      const error = await this.#check().catch(unlessDiskError)
      if (isStopped) return
      if (error === undefined) timer = clock.after(INTERVAL_MS, () => void check())
      else onLost(error)
    }
    timer = clock.after(INTERVAL_MS, () => void check())
    return () => {
      isStopped = true
      timer.cancel()
    }
  }

  async #check(): Promise<LostDirectoryError | undefined> {
    for (const name of PERMANENT) {
      const path = join(this.#directory, name)
      const found = await fileIdOf(path)
      if (found === undefined) return new LostDirectoryError(path, 'has been removed')
      if (found !== this.#opened.get(name)) return new LostDirectoryError(path, 'has been replaced')
    }
    for (const [files, kind] of PRESENT) {
      const path = join(this.#directory, files)
      const isThere = (await readdir(dirname(path))).some((name) => kind.test(name))
      if (!isThere) return new LostDirectoryError(path, 'has been removed')
    }
    const { activeFile } = this.#log
    // The log may move on to its next segment meanwhile, and remove this one.
    const isLost = (await fileIdOf(activeFile)) === undefined && activeFile === this.#log.activeFile
    return isLost ? new LostDirectoryError(activeFile, 'has been removed') : undefined
  }
}

/** A directory that can't be read at the moment is not lost. If its disk has failed, the next write notices that. */
function unlessDiskError(error: unknown): unknown {
  return isDiskError(error) ? undefined : error
}

/** Undefined if the file does not exist. */
async function fileIdOf(path: string): Promise<string | undefined> {
  try {
    const { dev, ino } = await stat(path, { bigint: true })
    return `${dev}/${ino}`
  } catch (error) {
    const code = codeOf(error)
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined
    throw error
  }
}
