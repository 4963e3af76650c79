import { assert, type LogStart } from '../../../raft/index.js'
import { DamagedRecordsError } from '../../replica/ports/disk-errors.js'
import type { CheckpointDraft, RecordStore } from '../../replica/ports/record-store.js'
import type { SnapshotSource } from '../../replica/ports/snapshot.js'
import type { StateRecord } from '../../replica/ports/state-record.js'
import { failedDisk } from '../files/errors.js'
import type { Database } from '../leveldb/database.js'
import type { Checksums } from './checksums.js'
import { generationsIn, openRecords, removeOthers } from './directories.js'
import { LevelDraft } from './draft.js'
import { loadRecords } from './load.js'
import { SharedSnapshot } from './shared-snapshot.js'
import { CopyMemory } from './snapshot-copy.js'
import { LevelStaging } from './staging.js'

/**
 * Stores the checkpoints in a LevelDB of their own, so that the synced writes of the log do not queue behind
 * a large checkpoint.
 */
export class LevelRecordStore implements RecordStore {
  readonly #directory: string
  #generation: number
  #database: Database
  #start: LogStart | undefined
  /** The checksums of the records on disk; undefined until they are loaded. */
  #checksums: Checksums | undefined
  #draft: LevelDraft | undefined
  /**
   * The most recently opened area for receiving a snapshot, until it is adopted. It may have been abandoned.
   */
  #staging: LevelStaging | undefined
  #snapshot: SharedSnapshot | undefined
  readonly #copyMemory = new CopyMemory()
  #writing = false
  /**
   * Resolves when the latest write has ended. During a write, the records may be a mix of the old and the new
   * checkpoint.
   */
  #written: Promise<unknown> = Promise.resolve()
  /** The error of a failed write, after which the store refuses all writes. */
  #failure: unknown

  private constructor(directory: string, generation: number, database: Database) {
    this.#directory = directory
    this.#generation = generation
    this.#database = database
  }

  static async open(directory: string, generation: number): Promise<LevelRecordStore> {
    await removeOthers(directory, generation)
    return new LevelRecordStore(directory, generation, await openRecords(directory, generation))
  }

  /** Opens the generation with the newest undamaged checkpoint, if there is one. Removes nothing. */
  static async openIntact(directory: string): Promise<LevelRecordStore | undefined> {
    let newest: LevelRecordStore | undefined
    for (const generation of await generationsIn(directory)) {
      const store = await LevelRecordStore.#openIfIntact(directory, generation)
      const isNewer = (store?.start()?.index ?? -1) > (newest?.start()?.index ?? -1)
      await (isNewer ? newest : store)?.close()
      if (isNewer) newest = store
    }
    return newest
  }

  static async #openIfIntact(directory: string, generation: number): Promise<LevelRecordStore | undefined> {
    let store: LevelRecordStore | undefined
    try {
      store = new LevelRecordStore(directory, generation, await openRecords(directory, generation))
      await store.load(() => {})
      return store
    } catch (error) {
      await store?.close()
      if (error instanceof DamagedRecordsError) return undefined
      throw error
    }
  }

  get location(): string {
    return this.#database.location
  }

  start(): LogStart | undefined {
    return this.#start
  }

  async load(take: (records: readonly StateRecord[]) => void): Promise<LogStart | undefined> {
    const { checkpoint, checksums } = await loadRecords(this.#database, take)
    this.#checksums = checksums
    this.#start = checkpoint?.start
    return this.#start
  }

  begin(start: LogStart): CheckpointDraft {
    if (this.#failure !== undefined) throw this.#failure
    assert(this.#draft === undefined, 'one checkpoint at a time', { start })
    assert(start.index >= (this.#start?.index ?? 0), 'checkpoints never go back', {
      start,
      before: this.#start,
    })
    assert(this.#checksums !== undefined, 'the records are loaded before they are written', { start })
    const draft = new LevelDraft(this.#database, this.#checksums, start)
    this.#draft = draft
    return {
      get isFull() {
        return draft.isFull
      },
      put: (changes) => draft.put(changes),
      write: () => {
        const written = this.#write(draft)
        this.#written = written.catch(() => undefined)
        return written
      },
    }
  }

  async openSnapshot(): Promise<SnapshotSource> {
    while (this.#writing) await this.#written
    if (this.#snapshot === undefined || this.#snapshot.isClosed)
      this.#snapshot = new SharedSnapshot(this.#database, this.#copyMemory)
    return await this.#snapshot.openReader()
  }

  async openStaging(start: LogStart): Promise<LevelStaging> {
    this.#staging = await LevelStaging.open(this.#directory, this.#generation + 1, start)
    return this.#staging
  }

  /**
   * Makes the staged generation current, and removes the old records. The log must already name the new
   * generation.
   */
  async adopt(staging: LevelStaging): Promise<void> {
    const { generation, start } = staging
    assert(!this.#writing, 'nothing is written while a snapshot is installed', { generation })
    const { database, checksums } = staging.detach()
    this.#staging = undefined
    await this.#database.close()
    this.#checksums = checksums
    this.#draft = undefined
    this.#snapshot = undefined
    this.#start = start
    this.#generation = generation
    this.#database = database
    await removeOthers(this.#directory, generation)
  }

  async close(): Promise<void> {
    // Close the staging too: after an interrupted snapshot, its files would stay locked until this process
    // ends.
    await this.#staging?.close()
    await this.#database.close()
  }

  async #write(draft: LevelDraft): Promise<void> {
    this.#writing = true
    try {
      await draft.write(this.#snapshot?.detach())
      this.#snapshot = undefined
      this.#start = draft.start
      this.#draft = undefined
    } catch (error) {
      this.#failure = failedDisk(error)
      throw this.#failure
    } finally {
      this.#writing = false
    }
  }
}
