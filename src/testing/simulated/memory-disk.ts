import {
  assert,
  Entries,
  type Entry,
  type HardState,
  type LogStart,
  NOBODY,
  type Write,
} from '../../../raft/index.js'
import type { IdentityFacts, IdentityStore } from '../../replica/ports/identity-store.js'
import type { LogStore, RecoveredLog } from '../../replica/ports/log-store.js'
import type { NodeDisk, RecoveredDisk } from '../../replica/ports/node-disk.js'
import type { Staging } from '../../replica/ports/snapshot.js'
import type { StateRecord } from '../../replica/ports/state-record.js'
import { LogTermIndex } from '../../storage/log/log-term-index.js'
import { checkConsistency } from '../../storage/node-disk/consistency-check.js'
import { type MemoryCheckpoint, MemoryRecordStore, MemoryStaging } from './memory-records.js'

export type DiskChange = 'write' | 'compact' | 'checkpoint' | 'install'

export interface MemoryDiskOptions {
  /** Calls `done` when the disk has finished syncing. The simulation chooses the delay. */
  readonly sync: (done: () => void, what: DiskChange) => void
  readonly random: () => number
  /**
   * The most rows in a snapshot chunk, so that even a small snapshot can have several chunks. By default, as
   * many as fit.
   */
  readonly rowsPerChunk?: number
}

export class FullDiskError extends Error {
  readonly code = 'ENOSPC'

  constructor() {
    super('no space left on device')
  }
}

/**
 * A disk that outlives the processes that use it. `open` returns the next process's `NodeDisk`, and `crash`
 * is a power cut. Changes are atomic, and synced changes are never lost or altered.
 */
export class MemoryDisk {
  readonly #options: MemoryDiskOptions
  hardState: HardState = { term: 0, vote: NOBODY }
  start: LogStart | undefined
  entries: Entry[] = []
  checkpoint: MemoryCheckpoint | undefined
  /** Writes fail while this is 0. */
  freeBytes = Number.MAX_SAFE_INTEGER
  facts: IdentityFacts = { disk: 1, fenceReports: [], wasMember: false, peerDisks: [], foundingId: 0 }
  #unsynced = new Set<() => void>()
  #user: MemoryNodeDisk | undefined

  constructor(options: MemoryDiskOptions) {
    this.#options = options
  }

  get rowsPerChunk(): number {
    return this.#options.rowsPerChunk ?? Number.POSITIVE_INFINITY
  }

  open(): MemoryNodeDisk {
    assert(this.#user === undefined, 'a disk has one user at a time')
    // A clean stop may leave behind a change that a full disk refused. Apply or drop it now, so that a later
    // crash cannot apply it.
    this.#settleUnsynced()
    this.#user = new MemoryNodeDisk(this)
    return this.#user
  }

  /**
   * Simulates a power cut. Each unsynced change is applied completely or not at all, and its promise never
   * settles.
   */
  crash(): void {
    this.#settleUnsynced()
    this.#user = undefined
  }

  #settleUnsynced(): void {
    const unsynced = this.#unsynced
    this.#unsynced = new Set()
    for (const change of unsynced) if (this.#options.random() < 0.5) change()
  }

  release(): void {
    this.#user = undefined
  }

  /**
   * Resolves when `change` is applied and durable. If the process has ended, it changes nothing and never
   * settles. If it rejects with a `FullDiskError`, a crash may still apply the whole change.
   */
  synced(what: DiskChange, change: () => void): Promise<void> {
    const unsynced = this.#unsynced
    if (this.#user === undefined) return new Promise(() => undefined)
    unsynced.add(change)
    if (this.freeBytes === 0) return Promise.reject(new FullDiskError())
    return new Promise((resolve) =>
      this.#options.sync(() => {
        if (unsynced !== this.#unsynced) return
        unsynced.delete(change)
        change()
        resolve()
      }, what),
    )
  }

  positionOf(index: number): number {
    return index - (this.start?.index ?? 0) - 1
  }
}

export class MemoryNodeDisk implements NodeDisk {
  readonly #disk: MemoryDisk
  readonly log: MemoryLogStore
  readonly records: MemoryRecordStore
  readonly identity: MemoryIdentity

  constructor(disk: MemoryDisk) {
    this.#disk = disk
    this.log = new MemoryLogStore(disk)
    this.records = new MemoryRecordStore(disk)
    this.identity = new MemoryIdentity(disk)
  }

  async load(take: (records: readonly StateRecord[]) => void): Promise<RecoveredDisk> {
    const recovered = await this.log.load()
    const checkpoint = await this.records.load(take)
    checkConsistency({ ...recovered, checkpoint })
    return { ...recovered, checkpoint }
  }

  async install(staging: Staging): Promise<void> {
    assert(staging instanceof MemoryStaging, 'a staging of this disk')
    assert(!this.records.isWriting, 'nothing else is in progress while a snapshot is installed')
    const { start, rows } = staging.detach()
    this.log.restart(start)
    await this.#disk.synced('install', () => {
      this.#disk.start = start
      this.#disk.entries = []
      this.#disk.checkpoint = { start, rows }
    })
    this.records.installed()
  }

  async close(): Promise<void> {
    this.#disk.release()
  }
}

class MemoryIdentity implements IdentityStore {
  readonly #disk: MemoryDisk
  facts: IdentityFacts
  #saving: Promise<void> = Promise.resolve()

  constructor(disk: MemoryDisk) {
    this.#disk = disk
    this.facts = disk.facts
  }

  save(facts: IdentityFacts): Promise<void> {
    this.facts = facts
    this.#saving = this.#disk.synced('write', () => {
      this.#disk.facts = facts
    })
    return this.#saving
  }

  flush(): Promise<void> {
    return this.#saving.catch(() => undefined)
  }
}

export class MemoryLogStore implements LogStore {
  readonly #disk: MemoryDisk
  #termIndex: LogTermIndex | undefined
  #writing = false

  constructor(disk: MemoryDisk) {
    this.#disk = disk
  }

  async load(): Promise<RecoveredLog> {
    const { hardState, start, entries } = this.#disk
    this.#termIndex = new LogTermIndex(hardState, start, entries)
    return { hardState, start, entries: Entries.from(start?.index ?? 0, entries) }
  }

  async write(write: Write): Promise<void> {
    assert(!this.#writing, 'one write at a time', { id: write.id })
    assert(this.#termIndex !== undefined, 'the log is loaded before it is written', { id: write.id })
    this.#termIndex.apply(write)
    this.#writing = true
    await this.#disk.synced('write', () => this.#apply(write))
    this.#writing = false
  }

  async compact(start: LogStart): Promise<void> {
    assert(this.#termIndex !== undefined, 'the log is loaded before it is compacted', { start })
    this.#termIndex.compact(start)
    await this.#disk.synced('compact', () => {
      this.#disk.entries = this.#disk.entries.slice(this.#disk.positionOf(start.index + 1))
      this.#disk.start = start
    })
  }

  restart(start: LogStart): void {
    assert(!this.#writing && this.#termIndex !== undefined, 'nothing is written meanwhile', { start })
    this.#termIndex.restart(start)
  }

  async close(): Promise<void> {
    this.#disk.release()
  }

  #apply({ hardState, truncateFrom, entries }: Write): void {
    const disk = this.#disk
    if (hardState !== undefined) disk.hardState = hardState
    if (truncateFrom !== undefined)
      disk.entries.length = Math.min(disk.entries.length, disk.positionOf(truncateFrom))
    for (const entry of entries) disk.entries.push(entry)
  }
}
