import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { assert, type LogStart } from '../../../raft/index.js'
import { DamagedRecordsError, FailedDiskError } from '../../replica/ports/disk-errors.js'
import type { Staging } from '../../replica/ports/snapshot.js'
import type { StateRecord } from '../../replica/ports/state-record.js'
import { failedDisk } from '../files/errors.js'
import type { Database } from '../leveldb/database.js'
import { ChunkReader } from './chunks.js'
import { openRecords, recordsName, syncFiles } from './directories.js'
import { CHECKPOINT_KEY, encodeCheckpoint, rowKey } from './format.js'
import { type LoadedRecords, loadRecords } from './load.js'

/** A snapshot that is being received into `records-<generation>`, a generation that is not current yet. */
export class LevelStaging implements Staging {
  readonly start: LogStart
  readonly generation: number
  readonly #directory: string
  #database: Database
  #loaded: LoadedRecords | undefined
  readonly #reader: ChunkReader
  /** True once the database is verified, durable and closed. */
  #isComplete = false
  #busy = false

  private constructor(directory: string, generation: number, start: LogStart, database: Database) {
    this.#directory = directory
    this.generation = generation
    this.start = start
    this.#database = database
    this.#reader = new ChunkReader(start)
  }

  static async open(directory: string, generation: number, start: LogStart): Promise<LevelStaging> {
    await rm(join(directory, recordsName(generation)), { recursive: true, force: true })
    return new LevelStaging(directory, generation, start, await openRecords(directory, generation))
  }

  get isLoaded(): boolean {
    return this.#loaded !== undefined
  }

  get next(): number | undefined {
    return this.#reader.next
  }

  async put(data: Uint8Array): Promise<void> {
    assert(!this.#busy && !this.#isComplete, 'one chunk at a time, until it is complete')
    const rows = this.#reader.read(data)
    if (rows === undefined) return
    this.#busy = true
    try {
      await this.#batch(rows.map(([key, value]) => ({ type: 'put', key: rowKey(key), value })))
      this.#reader.advance(rows)
    } finally {
      this.#busy = false
    }
  }

  async complete(): Promise<void> {
    const value = encodeCheckpoint({
      start: this.start,
      totals: this.#reader.totals(),
      hasPending: false,
    })
    await this.#batch([{ type: 'put', key: CHECKPOINT_KEY, value }])
    await this.#database.close()
    await syncFiles(join(this.#directory, recordsName(this.generation)))
    this.#isComplete = true
  }

  async load(take: (records: readonly StateRecord[]) => void): Promise<void> {
    assert(this.#isComplete, 'a staging is completed before it is loaded')
    this.#database = await openRecords(this.#directory, this.generation)
    try {
      this.#loaded = await loadRecords(this.#database, take)
    } catch (error) {
      // Damage here means a failing disk, because the snapshot was intact when it was completed. It is not
      // installed yet, so no acknowledged data is lost.
      if (!(error instanceof DamagedRecordsError)) throw error
      throw new FailedDiskError('a snapshot was not read back as it was written', { cause: error })
    }
  }

  detach(): LoadedRecords & { readonly database: Database } {
    assert(this.#loaded !== undefined, 'a staging is loaded before it comes into force')
    return { ...this.#loaded, database: this.#database }
  }

  close(): Promise<void> {
    return this.#database.close()
  }

  async abandon(): Promise<void> {
    await this.close()
    await rm(join(this.#directory, recordsName(this.generation)), { recursive: true, force: true })
  }

  /** The batch is not synced, because an incomplete staging is discarded after a crash. */
  async #batch(rows: { type: 'put'; key: string; value: Buffer }[]): Promise<void> {
    try {
      await this.#database.batch(rows)
    } catch (error) {
      throw failedDisk(error)
    }
  }
}
