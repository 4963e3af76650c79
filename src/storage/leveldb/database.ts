import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { exists, makeDirectory, syncDirectory } from '../files/directory.js'
import { codeOf, isDiskError, textOf, unusable } from '../files/errors.js'
import { UnreadableFileError } from '../files/read-file.js'
import { faultInLogs } from './recoverable-rows.js'
import { faultInTables } from './tables.js'

export type Database = Level<string, Buffer>
export type DatabaseBatch = ReturnType<Database['batch']>

export interface DatabaseSpec {
  readonly directory: string
  /** The name of the database within the data directory. */
  readonly name: string
  /** The rows with which a new database is created. */
  readonly first: readonly (readonly [string, Buffer])[]
  readonly damaged: (key: string, what: string, options?: ErrorOptions) => Error
}

/**
 * Opens a LevelDB in the data directory, and creates it if it is missing. Rejects with a
 * `LockedDirectoryError`, an `UnusableDirectoryError`, or the result of `spec.damaged`.
 */
export async function openDatabase(spec: DatabaseSpec): Promise<Database> {
  const { directory, name, damaged } = spec
  const location = join(directory, name)
  try {
    if (!(await exists(location))) await create(spec)
    const fault = (await faultInTables(location)) ?? (await faultInLogs(location))
    if (fault !== undefined) throw damaged('files', fault)
    // Do not set `createIfMissing`: a database that has lost its CURRENT file would open as empty, and the
    // node would seem new.
    return await openLevel(location, { createIfMissing: false })
  } catch (error) {
    if (error instanceof UnreadableFileError) throw damaged('files', error.found, { cause: error })
    if (isDamage(error)) throw damaged('CURRENT', textOf(error), { cause: error })
    throw unusable(directory, error)
  }
}

/** Builds the database under a temporary name, so that it appears atomically. */
async function create({ directory, name, first }: DatabaseSpec): Promise<void> {
  await makeDirectory(directory)
  const unfinished = join(directory, `${name}.unfinished`)
  const database = await openLevel(unfinished, { createIfMissing: true })
  try {
    await database.batch(
      first.map(([key, value]) => ({ type: 'put' as const, key, value })),
      { sync: true },
    )
  } finally {
    await database.close()
  }
  await rename(unfinished, join(directory, name))
  await syncDirectory(directory)
}

/**
 * The lowest limit that LevelDB accepts, which allows 64 open tables of 2 to 4 MiB. The default would map up
 * to 990 tables into memory.
 */
const OPEN_FILES_MAX = 74

export async function openLevel(
  location: string,
  { createIfMissing }: { createIfMissing: boolean },
): Promise<Database> {
  const database = new Level<string, Buffer>(location, {
    createIfMissing,
    keyEncoding: 'utf8',
    valueEncoding: 'buffer',
    // Compression is off, because `faultInTables` can't read compressed tables.
    compression: false,
    maxOpenFiles: OPEN_FILES_MAX,
  })
  await database.open()
  return database
}

export function isDatabase(location: string): Promise<boolean> {
  return exists(join(location, 'CURRENT'))
}

/** Matches LevelDB's messages for a database that lacks one of its files. */
const MISSING_FILE = /does not exist|No such file/

function isDamage(error: unknown): boolean {
  const isMissingFile = isDiskError(error) && MISSING_FILE.test(textOf(error))
  return isMissingFile || codeOf(error) === 'LEVEL_CORRUPTION'
}
