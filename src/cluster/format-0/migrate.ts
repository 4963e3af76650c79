// Loads the native add-on, which the old nodes used too. Without it, msgpackr drops byte order marks.
import { withDisk } from '../../storage/node-disk/restore.js'
import 'msgpackr'
import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { type Entry, membersOf } from '../../../raft/index.js'
import { checkMachine } from '../../machine/inspection/invariants.js'
import { OtherFormatError } from '../../platform/other-format-error.js'
import { encodeMigrated, isMigrated, MigratedEntries } from '../../replica/migrated-entry.js'
import type { RecoveredDisk } from '../../replica/ports/node-disk.js'
import { MachineRestorer } from '../../replica/record-codec.js'
import { exists, syncDirectory } from '../../storage/files/directory.js'
import { inDirectory } from '../../storage/files/errors.js'
import {
  IdentityFile,
  type LevelNodeDisk,
  openReadOnlyCopy,
  QUARANTINE,
} from '../../storage/node-disk/index.js'
import { finishReplacement, REPLACEMENT, replaceNodeDisk } from '../../storage/node-disk/replace.js'
import { BUFFER_BYTES_MAX, FRAME_BYTES } from '../transport/limits.js'
import { isOldDirectory, WITNESS } from './directory.js'
import { type OldDisk, readOldDisk } from './read-disk.js'
import { convertRecord } from './records.js'
import { OldMachine } from './replay/machine.js'

/** The subdirectory in which a migration keeps the original files of format 0. */
export const ORIGINAL = 'format-0'
/** In format 0, a file or directory of this name marks an unfinished repair. */
const RESTORED = 'restored'
/** A larger entry could not be sent to a peer. */
const ENTRY_BYTES_MAX = BUFFER_BYTES_MAX - 2 * FRAME_BYTES

/**
 * Converts the data directory of a stopped node from format 0. The node keeps its member id, disk id, term
 * and vote, and every entry after its checkpoint: see `migrated-entry.ts`. The original is unchanged until
 * the new disk is durable and verified, so a migration can be repeated after a crash at any point.
 *
 * Resolves with false if the directory is not of format 0. Rejects with a `DataError`.
 */
export function migrateDirectory(directory: string): Promise<boolean> {
  return inDirectory(directory, async () => {
    if (!(await exists(join(directory, WITNESS)))) return false
    if (await isOldDirectory(directory)) await convert(directory)
    else if (await exists(join(directory, REPLACEMENT))) await finishReplacement(directory)
    return await keepOriginal(directory)
  })
}

async function convert(directory: string): Promise<void> {
  // No node can start on the directory while the copy is open.
  const copy = await openReadOnlyCopy(directory)
  try {
    if (await exists(join(directory, RESTORED)))
      throw new OtherFormatError(
        `${directory} is being repaired: start and stop the earlier version on it first`,
      )
    await discardReplacement(directory)
    const old = await readOldDisk(directory, copy.directory)
    await replaceNodeDisk(directory, (unfinished) => build(unfinished, old))
  } finally {
    await copy.close()
  }
}

/**
 * Removes the replacement directory that an interrupted migration has left. It is renamed first, because a
 * half-deleted one would look half installed.
 */
async function discardReplacement(directory: string): Promise<void> {
  const discarded = join(directory, `${REPLACEMENT}.discarded`)
  await rm(discarded, { recursive: true, force: true })
  if (!(await exists(join(directory, REPLACEMENT)))) return
  await rename(join(directory, REPLACEMENT), discarded)
  await syncDirectory(directory)
  await rm(discarded, { recursive: true })
}

async function build(directory: string, old: OldDisk): Promise<void> {
  const { identity, checkpoint, start = checkpoint } = old
  const machine = new OldMachine(old.records)
  const tail = [...old.entries.after(checkpoint?.index ?? 0)]
  const entries = tail.map((entry) => convertEntry(machine, entry))
  await withDisk(directory, old, (disk) => write(disk, old, entries))
  await withDisk(directory, old, check)
  // Save the peers' disk ids, so that the node recognises an emptied disk even before the migrated entries
  // are committed.
  const peerDisks = machine.state.disks.registered.map(({ node, disk }) => ({ member: node, disk }))
  const committed = (checkpoint ?? start)?.config
  const wasMember = committed !== undefined && membersOf(committed).includes(identity.nodeId)
  const file = await IdentityFile.open(directory, identity.disk)
  await file.save({ ...file.facts, peerDisks, wasMember })
}

function convertEntry(machine: OldMachine, entry: Entry): Entry {
  if (entry.payload.length === 0 || entry.config !== undefined) return { ...entry, payload: new Uint8Array() }
  const payload = encodeMigrated(machine.apply(entry.payload))
  if (payload.length <= ENTRY_BYTES_MAX) return { ...entry, payload }
  throw new OtherFormatError(
    `entry ${entry.index} changes too much to be converted: run the earlier version until it has written a checkpoint`,
  )
}

async function write(disk: LevelNodeDisk, old: OldDisk, entries: readonly Entry[]): Promise<void> {
  const { hardState, start, checkpoint, records } = old
  await disk.load(() => {})
  // The hard state is written first, because no entry's term may exceed the saved term.
  await disk.log.write({ id: 0, hardState, truncateFrom: undefined, entries: [] })
  if (checkpoint !== undefined) {
    const draft = disk.records.begin(checkpoint)
    draft.put(records.map(convertRecord))
    await draft.write()
    await disk.log.install({ generation: 1, start: checkpoint })
  } else if (start !== undefined) await disk.log.compact(start)
  await disk.log.write({ id: 0, hardState: undefined, truncateFrom: undefined, entries })
}

async function check(disk: LevelNodeDisk): Promise<void> {
  const restorer = new MachineRestorer()
  const { entries }: RecoveredDisk = await disk.load(restorer.take)
  const machine = restorer.finish()
  checkMachine(machine)
  const payloads = Array.from(entries, ({ payload }) => payload).filter(isMigrated)
  if (payloads.length > 0) checkMachine(new MigratedEntries().apply(machine, payloads))
}

/** Moves the old databases out of quarantine, where the next repair would overwrite them. */
async function keepOriginal(directory: string): Promise<boolean> {
  const original = join(directory, ORIGINAL)
  if (!(await exists(original))) {
    if (!(await exists(join(directory, QUARANTINE)))) return false
    await rename(join(directory, QUARANTINE), original)
    await syncDirectory(directory)
  }
  await rename(join(directory, WITNESS), join(original, WITNESS))
  await syncDirectory(directory)
  return true
}
