import { assert } from '../../../raft/index.js'
import type { LogPosition } from '../../replica/ports/log-store.js'
import type { IntactParts, NodeDisk, RecoveredDisk } from '../../replica/ports/node-disk.js'
import type { SnapshotSource, Staging } from '../../replica/ports/snapshot.js'
import type { StateRecord } from '../../replica/ports/state-record.js'
import { LevelRecordStore, LevelStaging } from '../checkpoints/index.js'
import { inDirectory } from '../files/errors.js'
import {
  type DiskIdentity,
  type Identity,
  openLog,
  type SegmentLogStore,
  type TornWrite,
} from '../log/index.js'
import { checkConsistency } from './consistency-check.js'
import { finishReplacement } from './replace.js'

/**
 * Opens a node's log and checkpoints, and creates `directory` at the node's first start. First finishes any
 * disk replacement that a crash interrupted. Rejects with a `ForeignDataError`, `LockedDirectoryError`,
 * `UnusableDirectoryError`, `DamagedLogError` or `DamagedRecordsError`.
 */
export function openNodeDisk(
  directory: string,
  owner: Identity & Partial<DiskIdentity>,
  onDropped?: (torn: TornWrite) => void,
): Promise<LevelNodeDisk> {
  return inDirectory(directory, async () => {
    await finishReplacement(directory)
    const { log, generation, identity, torn } = await openLog(directory, owner)
    try {
      if (torn !== undefined) onDropped?.(torn)
      return new LevelNodeDisk(identity, log, await LevelRecordStore.open(directory, generation))
    } catch (error) {
      await log.close()
      throw error
    }
  })
}

/**
 * A node's log and checkpoints. The log names the current generation of the checkpoints, and holds the lock
 * of the directory.
 */
export class LevelNodeDisk implements NodeDisk, IntactParts {
  readonly identity: DiskIdentity
  readonly log: SegmentLogStore
  readonly records: LevelRecordStore

  constructor(identity: DiskIdentity, log: SegmentLogStore, records: LevelRecordStore) {
    this.identity = identity
    this.log = log
    this.records = records
  }

  async load(take: (records: readonly StateRecord[]) => void): Promise<RecoveredDisk> {
    const log = await this.log.load()
    const recovered = { ...log, checkpoint: await this.records.load(take) }
    checkConsistency(recovered)
    return recovered
  }

  async install(staging: Staging): Promise<void> {
    assert(staging instanceof LevelStaging && staging.isLoaded, 'a loaded staging of this disk')
    const { generation, start } = staging
    await this.log.install({ generation, start })
    await this.records.adopt(staging)
  }

  logUpTo(last: LogPosition): Promise<readonly Uint8Array[]> {
    return this.log.upTo(last)
  }

  async openCheckpoint(): Promise<SnapshotSource | undefined> {
    return this.records.start() === undefined ? undefined : await this.records.openSnapshot()
  }

  async close(): Promise<void> {
    await this.records.close()
    await this.log.close()
  }
}
