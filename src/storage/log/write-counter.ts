import { readFile, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { CHECKSUM_BYTES, damageOf, formatOf, withChecksum } from '../leveldb/checksum.js'
import { codeOf } from '../leveldb/errors.js'
import { syncDirectory } from '../leveldb/files.js'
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
/** Each note costs as much as a write of the log. */
const NOTE_EVERY_MS = 100

/**
 * How many writes this node has acknowledged. A log whose end was lost or altered looks like one whose last write was torn,
 * so this is kept in a file of its own. After a crash, the counter is behind by a tenth of a second and the time of its own writes
 * at most. It is never ahead of the log, so it never reports a healthy disk as damaged.
 */
export class WriteCounter {
  readonly #file: SyncedFile
  #newest = 0
  #notes: number
  #noting: Promise<void> | undefined
  #failure: unknown
  readonly #closing = new AbortController()
  /** As found when it was opened. */
  readonly acknowledged: number

  private constructor(file: SyncedFile, counts: readonly number[]) {
    this.#file = file
    this.acknowledged = Math.max(...counts)
    // The older slot is written first: it may be torn, and then the other one is all that is left.
    this.#notes = counts.indexOf(Math.min(...counts))
  }

  /** Undefined if there is none. Rejects with a `DamagedLogError` if neither slot can be read. */
  static async open(directory: string): Promise<WriteCounter | undefined> {
    const path = join(directory, WRITE_COUNTER)
    let bytes: Buffer
    try {
      bytes = await readFile(path)
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return undefined
      throw error
    }
    const counts = countsIn(bytes)
    return new WriteCounter(await SyncedFile.open(path), counts)
  }

  static async create(directory: string): Promise<WriteCounter> {
    const file = await SyncedFile.create(join(directory, UNFINISHED))
    await file.write(
      FIRST_BYTES.map((_, k) => slot(k, 0)),
      0,
    )
    await rename(join(directory, UNFINISHED), join(directory, WRITE_COUNTER))
    await syncDirectory(directory)
    return new WriteCounter(file, [0])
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
    for (let k = 0; k < SLOTS; k++) await this.#writeSlot(writes)
  }

  /** Soon stores this number, or a later one. Throws if an earlier one could not be stored. */
  note(writes: number): void {
    if (this.#failure !== undefined) throw this.#failure
    this.#newest = writes
    this.#noting ??= this.#noteSoon()
  }

  /** Stores the newest number at once. */
  async close(): Promise<void> {
    this.#closing.abort()
    await this.#noting
    await this.#file.close()
  }

  async #writeSlot(writes: number): Promise<void> {
    const k = this.#notes++ % SLOTS
    await this.#file.write([slot(k, writes)], k * SLOT_BYTES)
  }

  /** One write at a time, so that a disk that stalls gets no more of them. */
  async #noteSoon(): Promise<void> {
    try {
      for (let noted: number | undefined; noted !== this.#newest; ) {
        await pause(NOTE_EVERY_MS, undefined, { signal: this.#closing.signal }).catch(() => undefined)
        noted = this.#newest
        await this.#writeSlot(noted)
      }
    } catch (error) {
      this.#failure ??= error
    } finally {
      this.#noting = undefined
    }
  }
}

function slot(k: number, writes: number): Buffer {
  const value = Buffer.alloc(VALUE_BYTES)
  value.writeUIntBE(writes, CHECKSUM_BYTES, NUMBER_BYTES)
  return Buffer.concat([withChecksum(WRITE_COUNTER, value, FIRST_BYTES[k])], SLOT_BYTES)
}

/** The number in each slot, or -1 if it can't be read. */
function countsIn(bytes: Buffer): number[] {
  const counts = Array.from({ length: SLOTS }, (_, k) => {
    const value = bytes.subarray(k * SLOT_BYTES, k * SLOT_BYTES + VALUE_BYTES)
    const isIntact =
      formatOf(WRITE_COUNTER, value) === FIRST_BYTES[k] ||
      damageOf(WRITE_COUNTER, value, VALUE_BYTES) === undefined
    return isIntact ? value.readUIntBE(CHECKSUM_BYTES, NUMBER_BYTES) : -1
  })
  if (Math.max(...counts) < 0) throw damaged(WRITE_COUNTER, 'neither slot of this file can be read')
  return counts
}
