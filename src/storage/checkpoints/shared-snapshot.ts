import { NoSuchChunkError, type SnapshotChunk, type SnapshotSource } from '../../replica/ports/snapshot.js'
import type { Database } from '../leveldb/database.js'
import { closedSnapshot, LevelSnapshotSource } from './snapshot.js'
import { type CopyMemory, SnapshotCopy } from './snapshot-copy.js'

/**
 * One checkpoint, shared by all backups and peers that read it. They read from the database until the next
 * checkpoint is due, and from a copy after that. So a slow reader never holds up a checkpoint.
 */
export class SharedSnapshot {
  readonly #database: Database
  readonly #source: Promise<LevelSnapshotSource>
  readonly #memory: CopyMemory
  #copy: SnapshotCopy | undefined
  #failure: unknown
  #readers = 0
  #isClosed = false
  #newest: Promise<unknown> = Promise.resolve()

  constructor(database: Database, memory: CopyMemory) {
    this.#memory = memory
    this.#database = database
    this.#source = LevelSnapshotSource.open(database)
    database.attachResource(this)
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  async openReader(): Promise<SnapshotSource> {
    this.#readers++
    let isOpen = true
    const close = async (): Promise<void> => {
      if (!isOpen) return
      isOpen = false
      if (--this.#readers === 0) await this.close()
    }
    try {
      const source = await this.#source
      const chunk = (sequence: number): Promise<SnapshotChunk> =>
        isOpen ? this.#inOrder(() => this.#chunk(source, sequence)) : Promise.reject(closedSnapshot())
      return { start: source.start, chunk, close }
    } catch (error) {
      await close()
      throw error
    }
  }

  /**
   * Copies the snapshot, and resolves when the records may change. Never rejects: if copying fails, the
   * readers get the error.
   */
  async detach(): Promise<void> {
    try {
      const source = await this.#source
      const copy = new SnapshotCopy(this.#database.location, source.start, this.#memory)
      this.#copy = copy
      while (!copy.isComplete) await this.#inOrder(async () => copy.add(await source.chunk(copy.length)))
    } catch (error) {
      this.#failure = error
    }
    // Wait for any read of the records that was queued before the copy failed.
    await this.#newest
    if (this.#failure !== undefined) await this.#copy?.close()
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#database.detachResource(this)
    await this.#newest
    await this.#copy?.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #chunk(source: LevelSnapshotSource, sequence: number): Promise<SnapshotChunk> {
    if (this.#failure !== undefined) throw this.#failure
    const copy = this.#copy
    if (copy !== undefined && sequence < copy.length) return await copy.chunk(sequence)
    if (copy?.isComplete) throw new NoSuchChunkError(source.start, sequence)
    return await source.chunk(sequence)
  }

  #inOrder<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#newest.then(() => (this.#isClosed ? Promise.reject(closedSnapshot()) : work()))
    this.#newest = result.catch(() => undefined)
    return result
  }
}
