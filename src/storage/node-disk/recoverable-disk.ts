import { join } from 'node:path'
import type { LogPosition } from '../../replica/ports/log-store.js'
import type { IntactParts } from '../../replica/ports/node-disk.js'
import type { SnapshotSource } from '../../replica/ports/snapshot.js'
import { LevelRecordStore } from '../checkpoints/index.js'
import { unusable } from '../files/errors.js'
import { readRemains } from '../files/read-file.js'
import { RecoverableLog } from '../log/index.js'
import { openReadOnlyCopy, type ReadOnlyCopy } from './read-only-copy.js'

/**
 * What can still be read of a damaged disk. The disk is not changed, and no node can start on it until
 * `close` is called.
 */
export class RecoverableDisk implements IntactParts {
  readonly log: RecoverableLog
  readonly #copy: ReadOnlyCopy
  readonly #records: LevelRecordStore | undefined

  private constructor(copy: ReadOnlyCopy, log: RecoverableLog, records: LevelRecordStore | undefined) {
    this.#copy = copy
    this.log = log
    this.#records = records
  }

  /** Rejects with a `LockedDirectoryError` or an `UnusableDirectoryError`. */
  static async open(directory: string): Promise<RecoverableDisk> {
    const copy = await openReadOnlyCopy(directory, readRemains)
    try {
      const log = await RecoverableLog.read(copy.directory)
      return new RecoverableDisk(copy, log, await LevelRecordStore.openIntact(copy.directory))
    } catch (error) {
      await copy.close()
      throw unusable(directory, error)
    }
  }

  /** A path for temporary files, which `close` removes. */
  get scratch(): string {
    return join(this.#copy.directory, 'scratch')
  }

  async logUpTo(last: LogPosition): Promise<readonly Uint8Array[]> {
    return this.log.upTo(last)
  }

  async openCheckpoint(): Promise<SnapshotSource | undefined> {
    return await this.#records?.openSnapshot()
  }

  async close(): Promise<void> {
    await this.#records?.close()
    await this.#copy.close()
  }
}
