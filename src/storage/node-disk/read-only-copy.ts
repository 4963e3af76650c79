import { mkdir, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { isRecordsName } from '../checkpoints/index.js'
import { exists } from '../files/directory.js'
import { inDirectory, unusable } from '../files/errors.js'
import { type FileReader, readStored } from '../files/read-file.js'
import { type Database, openLevel } from '../leveldb/database.js'
import { LOG_DATABASE, SEGMENT_NAME, WRITE_COUNTER } from '../log/index.js'

const LOCK = 'LOCK'
const COPY = 'lockkeeper-copy-'
/** LevelDB never modifies a table, so tables are linked instead of copied. So are log segments. */
const TABLE = /^\d+\.(ldb|sst)$/
/**
 * The LevelDB files that are copied. LOCK is left out, because a process releases its lock when it closes any
 * handle of that file.
 */
const COPIED = /^(CURRENT|MANIFEST-\d+|\d+\.log)$/

export interface ReadOnlyCopy {
  /** A temporary directory, which can be opened and changed. */
  readonly directory: string
  /** Removes the copy, and unlocks the original. */
  close(): Promise<void>
}

/**
 * Copies the data directory `original`, so that it can be read without being changed. Opening the original
 * would make LevelDB rewrite its logs and destroy the evidence of damage. No node can start on the original
 * until the copy is closed.
 *
 * Rejects with a `LockedDirectoryError` if a node runs there, with an `UnusableDirectoryError`, or with the
 * error of `read`.
 */
export async function openReadOnlyCopy(original: string, read = readStored): Promise<ReadOnlyCopy> {
  const root = await makeRoot(original)
  let lock: Database | undefined
  const close = async (): Promise<void> => {
    await lock?.close()
    await rm(root, { recursive: true, force: true })
  }
  try {
    lock = await borrowLock(resolve(original, LOG_DATABASE, LOCK), join(root, 'lock'))
    if (lock !== undefined) await removeAbandoned(original, root)
    const directory = join(root, 'data')
    await copyDirectory(original, directory, read)
    return { directory, close }
  } catch (error) {
    await close()
    throw unusable(original, error)
  }
}

/** Falls back to the data directory, which may be the only writable place in a container. */
async function makeRoot(original: string): Promise<string> {
  try {
    return await mkdtemp(join(tmpdir(), COPY))
  } catch {
    return await inDirectory(original, () => mkdtemp(resolve(original, COPY)))
  }
}

/**
 * Removes the copies that killed processes have left in the data directory. It does so only if the current
 * copy, `root`, is there too, which proves that the directory is writable.
 */
async function removeAbandoned(original: string, root: string): Promise<void> {
  const paths = (await readdir(original))
    .filter((name) => name.startsWith(COPY))
    .map((name) => resolve(original, name))
  if (!paths.includes(root)) return
  for (const path of paths) if (path !== root) await rm(path, { recursive: true, force: true })
}

/**
 * Takes the lock of the original. LevelDB can lock only what it opens, so this opens an empty database whose
 * lock file links to the original's.
 */
async function borrowLock(file: string, location: string): Promise<Database | undefined> {
  if (!(await exists(file))) return undefined
  await mkdir(location)
  await symlink(file, join(location, LOCK))
  return openLevel(location, { createIfMissing: true })
}

async function copyDirectory(from: string, to: string, read: FileReader): Promise<void> {
  await mkdir(to)
  for (const name of await readdir(from)) {
    if (name === WRITE_COUNTER) await writeFile(join(to, name), await read(join(from, name)))
    else if (name === LOG_DATABASE || isRecordsName(name))
      await copyDatabase(resolve(from, name), join(to, name), read)
  }
}

async function copyDatabase(from: string, to: string, read: FileReader): Promise<void> {
  await mkdir(to)
  for (const name of await readdir(from)) {
    if (TABLE.test(name) || SEGMENT_NAME.test(name)) await symlink(join(from, name), join(to, name))
    else if (COPIED.test(name)) await writeFile(join(to, name), await read(join(from, name)))
  }
}
