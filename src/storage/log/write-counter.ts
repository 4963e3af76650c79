import { type FileHandle, open, readFile, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { CHECKSUM_BYTES, damageOf, formatOf, withChecksum } from '../leveldb/checksum.js'
import { codeOf } from '../leveldb/errors.js'
import { syncDirectory } from '../leveldb/files.js'
import { damaged } from './format.js'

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
/** A sync of this file with each sync of LevelDB made both slower: a cycle of one worker took 2.3 ms instead of 1.9. */
const SYNC_EVERY_MS = 100
/** To note each write by itself took a tenth of the time of a cycle of one worker. */
const NOTE_AFTER_MS = 5

/**
 * How many writes this node has acknowledged. A log whose end was lost or altered looks like one whose last write was torn,
 * so this is kept in a file of its own. Write n is noted a moment after it was acknowledged, and now and then the notes are synced
 * together with later writes: the counter is behind by 5 ms after kill -9, by a tenth of a second after a power cut. It is
 * never ahead of what was acknowledged, so it never reports a healthy disk as damaged.
 */
export class WriteCounter {
  readonly #file: FileHandle
  #newest = 0
  #notes: number
  #noting: Promise<void> | undefined
  #failure: unknown
  #syncedAtMs = Number.NEGATIVE_INFINITY

  /** As found when it was opened. */
  readonly acknowledged: number

  private constructor(file: FileHandle, counts: readonly number[]) {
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
    return new WriteCounter(await open(path, 'r+'), counts)
  }

  static async create(directory: string): Promise<WriteCounter> {
    const file = await open(join(directory, UNFINISHED), 'w+')
    await file.write(Buffer.concat(Array.from({ length: SLOTS }, (_, k) => slot(k, 0))))
    await file.sync()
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
    for (let k = 0; k < SLOTS; k++) {
      await this.#writeSlot(writes)
      await this.#file.datasync()
    }
  }

  /** Soon writes the number of acknowledged writes to the file. Calls until then are combined, and the newest number counts. The next `sync` rejects if that failed. */
  note(writes: number): void {
    this.#newest = writes
    this.#noting ??= this.#noteSoon()
  }

  /** Syncs what is noted, unless that was done a moment ago. */
  async sync(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure
    const nowMs = performance.now()
    if (nowMs - this.#syncedAtMs < SYNC_EVERY_MS) return
    this.#syncedAtMs = nowMs
    await this.#file.datasync()
  }

  async close(): Promise<void> {
    try {
      await this.#noting
      await this.#file.datasync()
    } finally {
      await this.#file.close()
    }
  }

  async #writeSlot(writes: number): Promise<void> {
    const k = this.#notes++ % SLOTS
    await this.#file.write(slot(k, writes), 0, SLOT_BYTES, k * SLOT_BYTES)
  }

  /** One write at a time, so that a disk that stalls gets no more of them. */
  async #noteSoon(): Promise<void> {
    try {
      for (let noted: number | undefined; noted !== this.#newest; ) {
        await pause(NOTE_AFTER_MS)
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
