import { assert, type LogIndex, type LogStart, type Write } from '../../../raft/index.js'
import type { LogPosition, LogStore, RecoveredLog } from '../../replica/ports/log-store.js'
import type { Database, DatabaseBatch } from '../leveldb/database.js'
import { failedDisk } from '../leveldb/errors.js'
import { checksummedUpTo } from './checksummed-entry.js'
import {
  damaged,
  encodeBase,
  encodeEntry,
  encodeHardState,
  HARD_STATE_KEY,
  type Head,
  LOG_PREFIX,
  LOG_START_KEY,
  type LogBase,
  logKey,
} from './format.js'
import { loadLog } from './load.js'
import { LogTermIndex } from './log-term-index.js'
import type { WriteCounter } from './write-counter.js'

/** The log in LevelDB: one synced batch for each write. `load` comes before everything else. */
export class LevelLogStore implements LogStore {
  readonly #database: Database
  readonly #writeCounter: WriteCounter
  /** Of what is on disk; undefined until that has been loaded. */
  #termIndex: LogTermIndex | undefined
  #generation = 0
  #writes = 0
  #writing = false
  #compacting = false
  /** Why the first operation failed. After that nothing is written any more. */
  #failure: unknown

  constructor(database: Database, writeCounter: WriteCounter) {
    this.#database = database
    this.#writeCounter = writeCounter
  }

  async load(): Promise<RecoveredLog> {
    const { hardState, start, entries, generation, head } = await loadLog(this.#database)
    this.#checkWriteCounter(head)
    this.#termIndex = new LogTermIndex(hardState, start, entries)
    this.#generation = generation
    this.#writes = head.writes
    return { hardState, start, entries }
  }

  async write(write: Write): Promise<void> {
    assert(!this.#writing, 'one write at a time', { id: write.id })
    await this.#batch((termIndex, batch) => {
      termIndex.apply(write, (entry, previousTerm) =>
        batch.put(logKey(entry.index), encodeEntry(entry, previousTerm)),
      )
    })
  }

  async compact(start: LogStart): Promise<void> {
    assert(!this.#compacting, 'one compaction at a time', { start })
    this.#compacting = true
    try {
      this.#loaded().compact(start)
      const base = { generation: this.#generation, start }
      // LevelDB may keep an unsynced deletion and lose what was put before it. So the start is made durable first.
      await this.#guard(this.#database.put(LOG_START_KEY, encodeBase(base), { sync: true }))
      await this.#deleteUpTo(start.index)
    } finally {
      this.#compacting = false
    }
  }

  /**
   * In one synced batch, makes the log an empty one that starts after `start`, and puts `records-<generation>` in force. Neither
   * a write nor a compaction may be in progress.
   */
  async install({ generation, start }: LogBase & { readonly start: LogStart }): Promise<void> {
    assert(!this.#writing && !this.#compacting, 'nothing is written while a snapshot is installed', { start })
    await this.#batch((termIndex, batch) => {
      termIndex.restart(start)
      batch.put(LOG_START_KEY, encodeBase({ generation, start }))
    })
    this.#generation = generation
    await this.#deleteUpTo(start.index)
  }

  /** As `IntactParts.logUpTo`. */
  upTo(last: LogPosition): Promise<Uint8Array[]> {
    return checksummedUpTo(this.#database, last)
  }

  async close(): Promise<void> {
    try {
      await this.#writeCounter.close()
    } finally {
      await this.#database.close()
    }
  }

  #checkWriteCounter({ writes }: Head): void {
    const { acknowledged } = this.#writeCounter
    if (writes >= acknowledged) return
    throw damaged(
      HARD_STATE_KEY,
      `this node has acknowledged write ${acknowledged}, and the newest one found is write ${writes}: later writes are lost`,
    )
  }

  /** Writes one synced batch: the changes that `change` makes to the term index and to the batch, and the new head. */
  async #batch(change: (termIndex: LogTermIndex, batch: DatabaseBatch) => void): Promise<void> {
    const termIndex = this.#loaded()
    this.#writing = true
    try {
      // Chained, because it takes half the time of an array of operations.
      const batch = this.#database.batch()
      const lastBefore = termIndex.lastIndex
      change(termIndex, batch)
      const { hardState, lastIndex, lastTerm } = termIndex
      for (let index = lastIndex + 1; index <= lastBefore; index++) batch.del(logKey(index))
      const writes = ++this.#writes
      batch.put(HARD_STATE_KEY, encodeHardState(hardState, { lastIndex, lastTerm, writes }))
      await Promise.all([batch.write({ sync: true }), this.#writeCounter.sync()])
      this.#writeCounter.note(writes)
    } catch (error) {
      throw this.#failed(error)
    } finally {
      this.#writing = false
    }
  }

  /** Not synced: if the deletion is lost, loading ignores these entries, and the next compaction deletes them. */
  #deleteUpTo(index: LogIndex): Promise<void> {
    return this.#guard(this.#database.clear({ gt: LOG_PREFIX, lte: logKey(index) }))
  }

  #loaded(): LogTermIndex {
    if (this.#failure !== undefined) throw this.#failure
    assert(this.#termIndex !== undefined, 'the log is loaded before it is written')
    return this.#termIndex
  }

  async #guard(work: Promise<unknown>): Promise<void> {
    try {
      await work
    } catch (error) {
      throw this.#failed(error)
    }
  }

  #failed(error: unknown): unknown {
    this.#failure ??= failedDisk(error)
    return this.#failure
  }
}
