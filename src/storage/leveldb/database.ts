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
  /** The data directory. */
  readonly directory: string
  /** Of the database inside it. */
  readonly name: string
  /** What is in it when it is created. */
  readonly first: readonly (readonly [string, Buffer])[]
  readonly damaged: (key: string, what: string, options?: ErrorOptions) => Error
}

/**
 * Opens a LevelDB inside the data directory; creates it if there is none. Rejects with a `LockedDirectoryError`, an
 * `UnusableDirectoryError`, or what `damaged` gives.
 */
export async function openDatabase(spec: DatabaseSpec): Promise<Database> {
  const { directory, name, damaged } = spec
  const location = join(directory, name)
  try {
    if (!(await exists(location))) await create(spec)
    const fault = (await faultInTables(location)) ?? (await faultInLogs(location))
    if (fault !== undefined) throw damaged('files', fault)
    // LevelDB would take files without its CURRENT for an empty database, and this node for a new one.
    return await openLevel(location, { createIfMissing: false })
  } catch (error) {
    if (error instanceof UnreadableFileError) throw damaged('files', error.found, { cause: error })
    if (isDamage(error)) throw damaged('CURRENT', textOf(error), { cause: error })
    throw unusable(directory, error)
  }
}

/** Prepared under another name, so that it is there whole or not at all. */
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

/** The least that LevelDB accepts: 64 tables, most of 2 to 4 MiB. It maps them into memory, and would keep 990. */
const OPEN_FILES_MAX = 74

export async function openLevel(
  location: string,
  { createIfMissing }: { createIfMissing: boolean },
): Promise<Database> {
  const database = new Level<string, Buffer>(location, {
    createIfMissing,
    keyEncoding: 'utf8',
    valueEncoding: 'buffer',
    // So that `faultInTables` can read them.
    compression: false,
    maxOpenFiles: OPEN_FILES_MAX,
  })
  await database.open()
  return database
}

/** Whether LevelDB has begun a database there. */
export function isDatabase(location: string): Promise<boolean> {
  return exists(join(location, 'CURRENT'))
}

/** As LevelDB writes it: the database is there, and a file that it needs is not. */
const MISSING_FILE = /does not exist|No such file/

function isDamage(error: unknown): boolean {
  const isMissingFile = isDiskError(error) && MISSING_FILE.test(textOf(error))
  return isMissingFile || codeOf(error) === 'LEVEL_CORRUPTION'
}
