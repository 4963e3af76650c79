import { open, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { syncDirectory } from '../files/directory.js'
import { type Database, openDatabase } from '../leveldb/database.js'
import { damaged } from './format.js'

const PREFIX = 'records-'

/** The database with the records of one generation, inside the data directory. */
export function recordsName(generation: number): string {
  return PREFIX + generation
}

export function isRecordsName(name: string): boolean {
  return name.startsWith(PREFIX)
}

/** In no particular order, with generations that were never put in force. */
export async function generationsIn(directory: string): Promise<number[]> {
  const generations = (await readdir(directory))
    .filter(isRecordsName)
    .map((name) => Number(name.slice(PREFIX.length)))
  return generations.filter(Number.isInteger)
}

/** Creates the database, empty, if it does not exist. Rejects as `openDatabase`, and with a `DamagedRecordsError`. */
export function openRecords(directory: string, generation: number): Promise<Database> {
  return openDatabase({ directory, name: recordsName(generation), first: [], damaged })
}

/** Removes the generations that a crash left over: those that were never put in force, and those that were replaced. */
export async function removeOthers(directory: string, generation: number): Promise<void> {
  const others = (await readdir(directory)).filter(
    (name) => isRecordsName(name) && name !== recordsName(generation),
  )
  for (const name of others) await rm(join(directory, name), { recursive: true, force: true })
  if (others.length > 0) await syncDirectory(directory)
}

/** Resolves when everything in a closed database will survive a power cut. LevelDB itself syncs only the newest of its logs. */
export async function syncFiles(location: string): Promise<void> {
  for (const name of await readdir(location)) {
    const file = await open(join(location, name))
    try {
      await file.datasync()
    } finally {
      await file.close()
    }
  }
  await syncDirectory(location)
}
