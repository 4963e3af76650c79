import { type FileHandle, open, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { writeUnsigned } from '../../protocol/schema/big-endian.js'
import { CHECKSUM_BYTES, damageOf, formatOf, withChecksum } from '../files/checksum.js'
import { syncDirectory } from '../files/directory.js'
import { codeOf } from '../files/errors.js'
import { readStored } from '../files/read-file.js'
import { DelayedWrite } from './delayed-write.js'
import { damaged } from './format.js'
import { SyncedFile } from './synced-file.js'

/** In the data directory. */
export const WRITE_COUNTER = 'write-counter'
const UNFINISHED = `${WRITE_COUNTER}.unfinished`
/**
 * The first byte of each slot. Release 0.2.0 refuses the directory because of the second. Release 0.1.0 skips that one, and would
 * repair a directory without a slot that it can read; it stops at the identity.
 */
const FIRST_BYTES = [1, 3] as const
const NUMBER_BYTES = 6
const VALUE_BYTES = CHECKSUM_BYTES + NUMBER_BYTES
/** Each slot in a page of its own, so that a torn write of one leaves the other intact. */
const SLOT_BYTES = 4096
const SLOTS = FIRST_BYTES.length
/** A third slot follows, which is never synced. It may be missing or torn, and releases up to 0.3.0 ignore it. */
const CACHED_SLOT = SLOTS
/** To note each write by itself would take a tenth of the time of a commit. */
const NOTE_EVERY_MS = 4
/** Each sync costs as much as a write of the log. */
const SYNC_EVERY_MS = 100

/**
 * How many writes this node has acknowledged. A log whose end was lost looks like one whose last write was torn or never begun,
 * so this is kept in a file of its own. The counter is behind by about 5 ms after kill -9, and by a tenth of a second after a power
 * cut. It is never ahead of the log, so it never reports a healthy disk as damaged.
 */
export class WriteCounter {
  readonly #file: SyncedFile
  /** The same file, for writes that go only to the page cache. */
  readonly #cached: FileHandle
  #newest: number
  #syncs: number
  #lastSync: Promise<void> = Promise.resolve()
  readonly #caching = new DelayedWrite(NOTE_EVERY_MS, () => this.#cache())
  readonly #syncing = new DelayedWrite(SYNC_EVERY_MS, () => this.sync())
  /** As found when it was opened. */
  readonly acknowledged: number
  /** The part of `acknowledged` that would have survived a power cut. */
  readonly synced: number

  private constructor(file: SyncedFile, cached: FileHandle, counts: readonly number[]) {
    const synced = counts.slice(0, SLOTS)
    this.#file = file
    this.#cached = cached
    this.acknowledged = Math.max(...counts)
    this.synced = Math.max(...synced)
    this.#newest = this.acknowledged
    // The older slot is written first: it may be torn, and then the other one is all that is left.
    this.#syncs = synced.indexOf(Math.min(...synced))
  }

  /** Undefined if there is none. Rejects with a `DamagedLogError` if neither slot can be read. */
  static async open(directory: string): Promise<WriteCounter | undefined> {
    const path = join(directory, WRITE_COUNTER)
    let bytes: Buffer
    try {
      bytes = await readStored(path)
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return undefined
      throw error
    }
    const counts = countsIn(bytes)
    return new WriteCounter(await SyncedFile.open(path), await open(path, 'r+'), counts)
  }

  static async create(directory: string): Promise<WriteCounter> {
    const file = await SyncedFile.create(join(directory, UNFINISHED))
    await file.write(
      Array.from({ length: SLOTS + 1 }, (_, k) => slot(k, 0)),
      0,
    )
    await rename(join(directory, UNFINISHED), join(directory, WRITE_COUNTER))
    await syncDirectory(directory)
    return new WriteCounter(file, await open(join(directory, WRITE_COUNTER), 'r+'), [0])
  }

  /** Throws a `DamagedLogError` if a log that ends with this write lacks an acknowledged one. */
  check(writes: number): void {
    if (writes >= this.acknowledged) return
    throw damaged(
      WRITE_COUNTER,
      `this node has acknowledged write ${this.acknowledged}, and the newest one found is write ${writes}: later writes are lost`,
    )
  }

  /** Resolves when both slots have this number, and are durable. To be called before the first `note`. */
  async store(writes: number): Promise<void> {
    this.#newest = writes
    for (let k = 0; k < SLOTS; k++) await this.sync()
  }

  /** Soon stores this number, or a later one. Throws if an earlier one could not be stored. */
  note(writes: number): void {
    this.#newest = writes
    this.#caching.request()
    this.#syncing.request()
  }

  /** Resolves when the newest number is durable. Only one slot is written at a time. */
  sync(): Promise<void> {
    this.#lastSync = this.#lastSync.then(() => {
      const k = this.#syncs++ % SLOTS
      return this.#file.write([slot(k, this.#newest)], k * SLOT_BYTES)
    })
    return this.#lastSync
  }

  /** Stores the newest number at once. */
  async close(): Promise<void> {
    await Promise.allSettled([this.#caching.finish(), this.#syncing.finish(), this.#lastSync])
    await Promise.all([this.#file.close(), this.#cached.close()])
  }

  #cache(): Promise<unknown> {
    return this.#cached.write(slotValue(CACHED_SLOT, this.#newest), 0, VALUE_BYTES, CACHED_SLOT * SLOT_BYTES)
  }
}

function slot(k: number, writes: number): Buffer {
  return Buffer.concat([slotValue(k, writes)], SLOT_BYTES)
}

function slotValue(k: number, writes: number): Buffer {
  const value = Buffer.allocUnsafe(VALUE_BYTES)
  writeUnsigned(value, writes, CHECKSUM_BYTES, NUMBER_BYTES)
  return withChecksum(WRITE_COUNTER, value, FIRST_BYTES[k])
}

/** The number in each slot, or -1 if it can't be read. */
function countsIn(bytes: Buffer): number[] {
  const counts = Array.from({ length: SLOTS + 1 }, (_, k) => {
    const value = bytes.subarray(k * SLOT_BYTES, k * SLOT_BYTES + VALUE_BYTES)
    const isIntact =
      (k < SLOTS && formatOf(WRITE_COUNTER, value) === FIRST_BYTES[k]) ||
      damageOf(WRITE_COUNTER, value, VALUE_BYTES) === undefined
    return isIntact ? value.readUIntBE(CHECKSUM_BYTES, NUMBER_BYTES) : -1
  })
  if (Math.max(...counts.slice(0, SLOTS)) < 0)
    throw damaged(WRITE_COUNTER, 'neither slot of this file can be read')
  return counts
}
