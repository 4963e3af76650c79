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

export const WRITE_COUNTER = 'write-counter'
const UNFINISHED = `${WRITE_COUNTER}.unfinished`
/**
 * The format byte of each of the two synced slots. They differ so that old releases leave the directory
 * untouched.
 *
 * Release 0.2.0 refuses the directory when it sees the 3. Release 0.1.0 needs the 1: without a readable slot
 * it would start a repair, and never reach the check that refuses the directory (`encodeConvertedIdentity`).
 */
const FIRST_BYTES = [1, 3] as const
const NUMBER_BYTES = 6
const VALUE_BYTES = CHECKSUM_BYTES + NUMBER_BYTES
/** Each slot has its own page, so that a torn write of one slot leaves the other intact. */
const SLOT_BYTES = 4096
const SLOTS = FIRST_BYTES.length
/** The third slot is never synced, so it may be missing or torn. Releases up to 0.3.0 ignore it. */
const CACHED_SLOT = SLOTS
/**
 * The cached slot is updated at most this often. An update for each write would add a tenth to the time of a
 * commit.
 */
const NOTE_EVERY_MS = 4
/** The count is synced at most this often, because each sync costs as much as a write of the log. */
const SYNC_EVERY_MS = 100

/**
 * Counts the writes that this node has acknowledged, in a separate file. Without the count, a log that has
 * lost its end would look like one whose last write was torn or never begun.
 *
 * The stored count can lag the log by about 5 ms after kill -9, and 100 ms after a power cut. It is never
 * ahead, so it never reports a healthy disk as damaged.
 */
export class WriteCounter {
  readonly #file: SyncedFile
  /** A second handle of the file, for writes that go only to the page cache. */
  readonly #cached: FileHandle
  #newest: number
  #syncs: number
  #lastSync: Promise<void> = Promise.resolve()
  readonly #caching = new DelayedWrite(NOTE_EVERY_MS, () => this.#cache())
  readonly #syncing = new DelayedWrite(SYNC_EVERY_MS, () => this.sync())
  /** The count that was found when the file was opened. */
  readonly acknowledged: number
  /** Like `acknowledged`, but from the synced slots only. */
  readonly synced: number

  private constructor(file: SyncedFile, cached: FileHandle, counts: readonly number[]) {
    const synced = counts.slice(0, SLOTS)
    this.#file = file
    this.#cached = cached
    this.acknowledged = Math.max(...counts)
    this.synced = Math.max(...synced)
    this.#newest = this.acknowledged
    // Write the older slot first, so that the newer count survives if the write is torn.
    this.#syncs = synced.indexOf(Math.min(...synced))
  }

  /**
   * Resolves with undefined if the file is missing. Rejects with a `DamagedLogError` if neither synced slot
   * can be read.
   */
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

  /**
   * Throws a `DamagedLogError` if the log, which ends with write number `writes`, lacks an acknowledged
   * write.
   */
  check(writes: number): void {
    if (writes >= this.acknowledged) return
    throw damaged(
      WRITE_COUNTER,
      `this node has acknowledged write ${this.acknowledged}, and the newest one found is write ${writes}: later writes are lost`,
    )
  }

  /** Durably writes this count to both synced slots. Call it only before the first `note`. */
  async store(writes: number): Promise<void> {
    this.#newest = writes
    for (let k = 0; k < SLOTS; k++) await this.sync()
  }

  /** Schedules storing this count. Throws if an earlier count could not be stored. */
  note(writes: number): void {
    this.#newest = writes
    this.#caching.request()
    this.#syncing.request()
  }

  /** Resolves when the newest count is durable. The slots are written alternately, one at a time. */
  sync(): Promise<void> {
    this.#lastSync = this.#lastSync.then(() => {
      const k = this.#syncs++ % SLOTS
      return this.#file.write([slot(k, this.#newest)], k * SLOT_BYTES)
    })
    return this.#lastSync
  }

  /** Stores any pending count before closing. */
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

/** Returns the count in each slot, or -1 for a slot that can't be read. */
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
