import { assert, type LogIndex, type LogStart, type Write } from '../../../raft/index.js'
import type { LogPosition, LogStore, RecoveredLog } from '../../replica/ports/log-store.js'
import { failedDisk } from '../files/errors.js'
import type { OwnedFile } from '../files/owned-file.js'
import type { Database } from '../leveldb/database.js'
import { checksummedUpTo } from './checksummed-entry.js'
import { encodeBase, encodeEntry, isBlank, type LogBase } from './format.js'
import type { LoadedLog } from './log-reader.js'
import { encodeLogRecord, resemblesTorn } from './log-record.js'
import { LogTermIndex } from './log-term-index.js'
import { replaySegments } from './replay.js'
import type { SegmentWriter } from './segment-writer.js'
import type { WriteCounter } from './write-counter.js'

/**
 * Stores the log in segment files, with one synced record for each write, compaction and installed snapshot.
 */
export class SegmentLogStore implements LogStore {
  /** The database stays open only to hold the lock of the data directory. */
  readonly #database: Database
  readonly #writeCounter: WriteCounter
  readonly #writer: SegmentWriter
  readonly #termIndex: LogTermIndex
  /** The log as it was read on opening. It is kept until the first `load` or write. */
  #opened: LoadedLog | undefined
  #generation: number
  #startIndex: LogIndex
  #firstWrite: number
  #writes: number
  #writing = false
  #compacting = false
  /**
   * Resolves when the last queued change is done. Once a change has failed, all later ones reject with its
   * error and write nothing.
   */
  #changed: Promise<void> = Promise.resolve()

  constructor(database: Database, writeCounter: WriteCounter, writer: SegmentWriter, log: LoadedLog) {
    this.#database = database
    this.#writeCounter = writeCounter
    this.#writer = writer
    this.#termIndex = new LogTermIndex(log.hardState, log.start, log.entries)
    this.#opened = log
    this.#generation = log.generation
    this.#startIndex = log.start?.index ?? 0
    this.#firstWrite = log.firstWrite ?? 0
    this.#writes = log.head.writes
  }

  get files(): readonly OwnedFile[] {
    return this.#writer.files
  }

  async load(): Promise<RecoveredLog> {
    const { location, marker } = this.#writer.active
    const { hardState, start, entries } = this.#opened ?? (await replaySegments(location, marker)).log
    this.#opened = undefined
    return { hardState, start, entries }
  }

  async write(write: Write): Promise<void> {
    assert(!this.#writing, 'one write at a time', { id: write.id })
    this.#writing = true
    try {
      await this.#inOrder(() => {
        const entries: Buffer[] = []
        this.#termIndex.apply(write, (entry, previousTerm) => entries.push(encodeEntry(entry, previousTerm)))
        return this.#append(undefined, entries)
      })
    } finally {
      this.#writing = false
    }
  }

  async compact(start: LogStart): Promise<void> {
    assert(!this.#compacting, 'one compaction at a time', { start })
    this.#compacting = true
    try {
      await this.#inOrder(() => {
        this.#termIndex.compact(start)
        const oldest = this.#writer.segments.find(({ highestIndex }) => highestIndex > start.index)
        return this.#appendBase(start, oldest?.firstWrite)
      })
      await this.#removeUnneeded()
    } finally {
      this.#compacting = false
    }
  }

  /**
   * Atomically empties the log, makes it start after `start`, and makes `records-<generation>` current. No
   * write or compaction may be in progress.
   */
  async install({ generation, start }: LogBase & { readonly start: LogStart }): Promise<void> {
    assert(!this.#writing && !this.#compacting, 'nothing is written while a snapshot is installed', { start })
    await this.#inOrder(() => {
      this.#termIndex.restart(start)
      this.#generation = generation
      return this.#appendBase(start)
    })
    await this.#removeUnneeded()
  }

  /** Tests the disk with a synced write that takes as long as a small write of the log. */
  async probe(): Promise<void> {
    try {
      await this.#writeCounter.sync()
    } catch (error) {
      throw failedDisk(error)
    }
  }

  /** Implements `IntactParts.logUpTo`. */
  async upTo(last: LogPosition): Promise<Uint8Array[]> {
    if (last.index > this.#termIndex.lastIndex) return []
    return await checksummedUpTo(this.#writer.segments, this.#startIndex, last)
  }

  async close(): Promise<void> {
    // A failed change has already reported its error to its caller.
    await this.#changed.catch(() => undefined)
    try {
      await this.#writer.close().finally(() => this.#writeCounter.close())
    } finally {
      await this.#database.close()
    }
  }

  /**
   * Queues a change. It never begins synchronously, so that a leader sends its entries to its peers before it
   * encodes them for the disk.
   */
  #inOrder(change: () => Promise<void>): Promise<void> {
    this.#changed = this.#changed.then(change)
    return this.#changed
  }

  /** Appends a record that moves the start of the log. By default, it makes all earlier records obsolete. */
  #appendBase(start: LogStart, firstWrite = this.#writes + 1): Promise<void> {
    this.#startIndex = start.index
    this.#firstWrite = Math.max(this.#firstWrite, firstWrite)
    return this.#append(encodeBase({ generation: this.#generation, start, firstWrite: this.#firstWrite }), [])
  }

  async #append(base: Buffer | undefined, entries: readonly Buffer[]): Promise<void> {
    const { hardState, lastIndex, lastTerm } = this.#termIndex
    const record = { hardState, head: { lastIndex, lastTerm, writes: ++this.#writes }, base, entries }
    this.#opened = undefined
    const bytes = encodeLogRecord(this.#writer.active.marker, record)
    try {
      await this.#writer.append(record, bytes)
      if (isBlank(record)) return
      this.#writeCounter.note(record.head.writes)
      if (resemblesTorn(bytes)) await this.#writeCounter.sync()
    } catch (error) {
      throw failedDisk(error)
    }
  }

  async #removeUnneeded(): Promise<void> {
    try {
      await this.#writer.removeBefore(this.#firstWrite)
    } catch (error) {
      throw failedDisk(error)
    }
  }
}
