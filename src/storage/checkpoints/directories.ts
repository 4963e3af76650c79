import { open, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { syncDirectory } from '../files/directory.js'
import { type Database, openDatabase } from '../leveldb/database.js'
import { damaged } from './format.js'

const PREFIX = 'records-'

export function recordsName(generation: number): string {
  return PREFIX + generation
}

export function isRecordsName(name: string): boolean {
  return name.startsWith(PREFIX)
}

/** Lists the generations in no particular order, including any that never became current. */
export async function generationsIn(directory: string): Promise<number[]> {
  const generations = (await readdir(directory))
    .filter(isRecordsName)
    .map((name) => Number(name.slice(PREFIX.length)))
  return generations.filter(Number.isInteger)
}

/**
 * Creates an empty database if there is none. Rejects like `openDatabase`, with a `DamagedRecordsError` for
 * damage.
 */
export function openRecords(directory: string, generation: number): Promise<Database> {
  return openDatabase({ directory, name: recordsName(generation), first: [], damaged })
}

/**
 * Removes all generations except the given one. A crash can leave unfinished or replaced generations behind.
 */
export async function removeOthers(directory: string, generation: number): Promise<void> {
  const others = (await readdir(directory)).filter(
    (name) => isRecordsName(name) && name !== recordsName(generation),
  )
  for (const name of others) await rm(join(directory, name), { recursive: true, force: true })
  if (others.length > 0) await syncDirectory(directory)
}

/** Makes all files of a closed database durable. LevelDB itself syncs only its newest log. */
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
