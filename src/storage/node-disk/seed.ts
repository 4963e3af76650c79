import { readdir, rename, rm } from 'node:fs/promises'
import { join, resolve, sep } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { type LogStart, NOBODY } from '../../../raft/index.js'
import type { StateRecordChange } from '../../replica/ports/state-record.js'
import { isRecordsName, LevelRecordStore } from '../checkpoints/index.js'
import { syncDirectory } from '../files/directory.js'
import { inDirectory, LockedDirectoryError, notEmpty } from '../files/errors.js'
import { makeOwnedDirectory, ownLike } from '../files/ownership.js'
import {
  type DiskIdentity,
  hasWrites,
  type Identity,
  LOG_DATABASE,
  openLog,
  ownerOf,
  WRITE_COUNTER,
  WriteCounter,
} from '../log/index.js'
import { FOUNDING_PERMISSION } from './founding-permission.js'
import { IDENTITY_FILE, IdentityFile, intactFactsIn } from './identity-file.js'
import { openNodeDisk } from './level-node-disk.js'
import { QUARANTINE } from './quarantine.js'
import { replaceNodeDisk, UNFINISHED } from './replace.js'
import { STAGED } from './staged-disk.js'

const LOST_AND_FOUND = 'lost+found'

/**
 * Creates the disk of a node whose cluster begins with a checkpoint: the records as of `start`, and an empty
 * log.
 *
 * `directory` may contain only the `expected` paths, which are kept, and the disk of a node that has never
 * received data. If that node is running, the new disk is staged for it to install. With any other content,
 * this writes nothing, and rejects with an `UnusableDirectoryError` or a `LockedDirectoryError`.
 */
export async function seedNodeDisk(
  directory: string,
  identity: Identity,
  start: LogStart,
  records: readonly StateRecordChange[],
  expected: readonly string[] = [],
): Promise<void> {
  await inDirectory(directory, async () => {
    await makeOwnedDirectory(directory)
    // Keep the disk number: peers may already know it, and would take a new number for a lost disk.
    const facts = await intactFactsIn(directory)
    const disk = isDeepStrictEqual(facts?.waitedAs, identity) ? facts?.disk : undefined
    const build = async (unfinished: string): Promise<void> => {
      await write(unfinished, { ...identity, ...(disk !== undefined && { disk }) }, start, records)
      await ownLike(directory, unfinished)
    }
    try {
      await assertUnused(directory, expected)
    } catch (error) {
      if (!(error instanceof LockedDirectoryError) || disk === undefined) throw error
      return await stage(directory, build)
    }
    // Remove the old identity file, because it may name the cluster that the node was waiting for.
    await rm(join(directory, IDENTITY_FILE), { force: true })
    await replaceNodeDisk(directory, build)
    await rm(join(directory, QUARANTINE), { recursive: true, force: true })
  })
}

async function stage(directory: string, build: (unfinished: string) => Promise<void>): Promise<void> {
  const unfinished = join(directory, UNFINISHED)
  await rm(unfinished, { recursive: true, force: true })
  await build(unfinished)
  if (await hasWrites(directory)) {
    await rm(unfinished, { recursive: true })
    throw notEmpty(directory, 'its node has received data from the others meanwhile')
  }
  await rename(unfinished, join(directory, STAGED))
  await syncDirectory(directory)
}

/**
 * Like `seedNodeDisk`, but replaces an existing disk, which is moved to the quarantine. Rejects like
 * `replaceNodeDisk`.
 */
export function reseedNodeDisk(
  directory: string,
  identity: Identity,
  start: LogStart,
  records: readonly StateRecordChange[],
): Promise<void> {
  return replaceNodeDisk(directory, async (unfinished) => {
    // Write a new identity file, because the current one has the founding id of the old cluster.
    const file = await IdentityFile.open(unfinished, await write(unfinished, identity, start, records))
    await file.save(file.facts)
  })
}

async function assertUnused(directory: string, expected: readonly string[]): Promise<void> {
  // A path that is named like a node's own files never counts as expected, because it would be deleted with
  // them.
  const isExpected = (name: string): boolean =>
    name !== QUARANTINE &&
    !isRecordsName(name) &&
    expected.some((path) => (resolve(path) + sep).startsWith(resolve(directory, name) + sep))
  const names = await readdir(directory)
  const other = names.filter((name) => name !== LOST_AND_FOUND && !isOfNewDisk(name) && !isExpected(name))
  if (other.length > 0) throw notEmpty(directory, `it has '${other[0]}'`)
  if (await hasData(directory, names)) throw notEmpty(directory, 'it has the data of a node')
}

/** True for the files that `init`, a node's first start or an interrupted restore creates. */
function isOfNewDisk(name: string): boolean {
  const finished = name.replace(/\.unfinished$/, '')
  const isRecords = isRecordsName(finished) && /^\D+\d+$/.test(finished)
  return (
    isRecords ||
    [LOG_DATABASE, WRITE_COUNTER, IDENTITY_FILE, FOUNDING_PERMISSION, UNFINISHED].includes(finished)
  )
}

async function hasData(directory: string, names: readonly string[]): Promise<boolean> {
  // Check the counter first, because opening a database rewrites its files. A count of 0 proves nothing,
  // since the counter may lag behind the log.
  const counter = await WriteCounter.open(directory)
  await counter?.close()
  if (counter !== undefined && counter.acknowledged > 0) return true
  const owner = await ownerOf(directory)
  if (owner === undefined) return names.some(isRecordsName)
  const disk = await openNodeDisk(directory, owner)
  try {
    const { entries, checkpoint } = await disk.load(() => {})
    return entries.length > 0 || (checkpoint?.index ?? 0) > 0
  } finally {
    await disk.close()
  }
}

/** Resolves with the number of the new disk. */
async function write(
  directory: string,
  identity: Identity & Partial<DiskIdentity>,
  start: LogStart,
  changes: readonly StateRecordChange[],
): Promise<number> {
  const { log, generation, identity: created } = await openLog(directory, identity)
  try {
    const records = await LevelRecordStore.open(directory, generation)
    try {
      await log.load()
      await records.load(() => {})
      // The hard state comes first, because no entry may be ahead of the current term.
      const hardState = { term: start.term, vote: NOBODY }
      await log.write({ id: 1, hardState, truncateFrom: undefined, entries: [] })
      const draft = records.begin(start)
      draft.put(changes)
      await draft.write()
      await log.install({ generation, start })
      return created.disk
    } finally {
      await records.close()
    }
  } finally {
    await log.close()
  }
}
