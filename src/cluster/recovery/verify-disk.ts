import { type LogIndex, type LogStart, NO_MEMBERS, type Term } from '../../../raft/index.js'
import { FeatureLevelError } from '../../machine/cluster/feature-level.js'
import { checkMachine } from '../../machine/inspection/invariants.js'
import type { Machine } from '../../machine/machine.js'
import { messageOf } from '../../platform/error-message.js'
import { OtherFormatError } from '../../platform/other-format-error.js'
import { isMigrated, MigratedEntries } from '../../replica/migrated-entry.js'
import { commandsOf, decodePayload, PayloadError } from '../../replica/payload.js'
import { DamagedDiskError, FailedDiskError } from '../../replica/ports/disk-errors.js'
import type { RecoveredDisk } from '../../replica/ports/node-disk.js'
import type { RecordStore } from '../../replica/ports/record-store.js'
import { MachineRestorer } from '../../replica/record-codec.js'
import { LockedDirectoryError, UnusableDirectoryError } from '../../storage/files/errors.js'
import { openNodeDisk, openReadOnlyCopy, ownerOf } from '../../storage/node-disk/index.js'
import { refuseOldDirectory } from '../format-0/directory.js'

export interface VerifiedDisk {
  readonly kind: 'sound'
  readonly clusterId: string
  readonly nodeId: number
  readonly term: Term
  readonly checkpoint: { readonly index: LogIndex; readonly term: Term; readonly records: number } | undefined
  /** The range of entries in the log, or undefined if it is empty. */
  readonly log: { readonly from: LogIndex; readonly to: LogIndex } | undefined
  /** The index of the last entry, which may be uncommitted. The fields below describe the state after it. */
  readonly applied: LogIndex
  readonly sessions: number
  readonly names: number
  readonly nextToken: number
  /** The digest of the machine, which is equal on all nodes that have applied the same entries. */
  readonly digest: number
}

export type Finding =
  | VerifiedDisk
  /** Something is lost or altered. `fault` says what, and what to do. */
  | { readonly kind: 'damaged'; readonly fault: string }
  /**
   * The directory could not be verified: it is in use, can't be read, is not a node's, or is of another
   * version.
   */
  | { readonly kind: 'unchecked'; readonly reason: string }

export interface ReplayedDisk {
  readonly verified: VerifiedDisk
  readonly machine: Machine
  readonly last: LogStart
  readonly records: RecordStore
}

type UseDisk = (replayed: ReplayedDisk) => Promise<void>

/**
 * Verifies the data directory of a stopped node without changing it: checks every checksum, replays the log,
 * and checks the resulting machine. The directory is locked meanwhile. If it is sound, `use` is called with a
 * temporary copy.
 */
export async function verifyDisk(directory: string, use?: UseDisk): Promise<Finding> {
  try {
    await refuseOldDirectory(directory)
    const copy = await openReadOnlyCopy(directory)
    try {
      return await verifyCopy(copy.directory, use)
    } finally {
      await copy.close()
    }
  } catch (error) {
    if (DAMAGE.some((kind) => error instanceof kind)) return { kind: 'damaged', fault: messageOf(error) }
    if (OBSTACLES.some((kind) => error instanceof kind))
      return { kind: 'unchecked', reason: messageOf(error) }
    throw error
  }
}

/** The files are intact, but the machine in them violates its invariants. */
class BrokenMachineError extends Error {
  override readonly name = 'BrokenMachineError'

  constructor(cause: unknown) {
    const remedy =
      'this is a bug: keep the directory for a report, remove this node from the cluster, and add it as a new node with a new number'
    super(`the files are intact, but their content is invalid (${messageOf(cause)}); ${remedy}`, { cause })
  }
}

const DAMAGE = [DamagedDiskError, BrokenMachineError]
const OF_OTHER_VERSION = [OtherFormatError, FeatureLevelError, PayloadError, RangeError]
/**
 * These errors prevent verification without proving damage. `FailedDiskError` may mean that there is no room
 * for the copy.
 */
const OBSTACLES = [LockedDirectoryError, UnusableDirectoryError, FailedDiskError, ...OF_OTHER_VERSION]

async function verifyCopy(directory: string, use: UseDisk | undefined): Promise<Finding> {
  const owner = await ownerOf(directory)
  if (owner === undefined) {
    return { kind: 'unchecked', reason: 'this is not the data directory of a node: check the path' }
  }
  const disk = await openNodeDisk(directory, owner)
  try {
    const restorer = new MachineRestorer()
    let records = 0
    const recovered = await disk.load((batch) => {
      records += batch.length
      restorer.take(batch)
    })
    const machine = replay(restorer.finish(), recovered)
    const verified: VerifiedDisk = {
      kind: 'sound',
      ...owner,
      ...diskFigures(recovered, records),
      ...machineFigures(machine),
    }
    await use?.({ verified, machine, last: lastOf(recovered), records: disk.records })
    return verified
  } finally {
    await disk.close()
  }
}

/**
 * Applies the log to the machine. Throws a `PayloadError` or a `FeatureLevelError` for entries of a later
 * version.
 */
function replay(restored: Machine, { entries, checkpoint }: RecoveredDisk): Machine {
  const appliedIndex = checkpoint?.index ?? 0
  const migrated: Uint8Array[] = []
  for (const { payload } of entries.after(appliedIndex)) if (isMigrated(payload)) migrated.push(payload)
  try {
    checkMachine(restored)
    const machine = migrated.length === 0 ? restored : new MigratedEntries().apply(restored, migrated)
    for (const { term, payload, config } of entries.after(appliedIndex)) {
      if (payload.length === 0 || config !== undefined || isMigrated(payload)) continue
      const { at, batches } = decodePayload(payload)
      machine.apply({ at, term, commands: commandsOf(batches, machine.level) })
    }
    checkMachine(machine)
    return machine
  } catch (error) {
    const isOfLaterVersion = error instanceof FeatureLevelError || error instanceof PayloadError
    throw isOfLaterVersion ? error : new BrokenMachineError(error)
  }
}

function lastOf({ start, entries }: RecoveredDisk): LogStart {
  const beginning = start ?? { index: 0, term: 0, config: NO_MEMBERS }
  const { index, term } = entries.at(-1) ?? beginning
  return {
    index,
    term,
    config: entries.findLast(({ config }) => config !== undefined)?.config ?? beginning.config,
  }
}

function diskFigures({ hardState, entries, checkpoint }: RecoveredDisk, records: number) {
  const [from, to] = [entries.at(0)?.index, entries.at(-1)?.index]
  return {
    term: hardState.term,
    checkpoint: checkpoint && { index: checkpoint.index, term: checkpoint.term, records },
    log: from === undefined || to === undefined ? undefined : { from, to },
    applied: to ?? checkpoint?.index ?? 0,
  }
}

function machineFigures({ sessions, claims, digest }: Machine) {
  return { sessions: sessions.size, names: claims.queues.size, nextToken: claims.nextToken, digest }
}
