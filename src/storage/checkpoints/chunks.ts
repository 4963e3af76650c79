import type { LogStart } from '../../../raft/index.js'
import { DamagedSnapshotError, type SnapshotChunk } from '../../replica/ports/snapshot.js'
import { CHECKSUM_BYTES, checksumOf, faultOf, withChecksum } from '../files/checksum.js'
import { areEqual, NO_RECORDS, plus, type Totals } from './totals.js'

/**
 * A snapshot is sent as chunks of rows, followed by one chunk with the totals. Each chunk's checksum also
 * covers the snapshot's id.
 *
 *     chunk   checksum, sequence (48 bits), is last (8 bits), then rows or the totals (2 × 48 bits)
 *     row     key length (32 bits), value length (32 bits), key, value with its checksum
 */
export const CHUNK_BYTES_MAX = 256 * 1024
const NUMBER_BYTES = 6
const HEADER_BYTES = CHECKSUM_BYTES + NUMBER_BYTES + 1
const ROW_HEADER_BYTES = 8
const LAST_BYTES = HEADER_BYTES + 2 * NUMBER_BYTES

/** The last log entry that a snapshot covers. */
export type SnapshotId = Pick<LogStart, 'index' | 'term'>

/** A record's key, and its value with the checksum as on the sender's disk. */
export type SnapshotRow = readonly [key: string, checksummed: Buffer]

export class ChunkBuilder {
  readonly #rows: SnapshotRow[] = []
  #bytes = HEADER_BYTES

  get isEmpty(): boolean {
    return this.#rows.length === 0
  }

  /** Returns false, and does not add the row, if the chunk is full. The first row always fits. */
  add([key, checksummed]: SnapshotRow): boolean {
    const bytes = ROW_HEADER_BYTES + Buffer.byteLength(key) + checksummed.length
    if (!this.isEmpty && this.#bytes + bytes > CHUNK_BYTES_MAX) return false
    this.#rows.push([key, checksummed])
    this.#bytes += bytes
    return true
  }

  finish(start: LogStart, sequence: number): SnapshotChunk {
    const data = chunkOf(sequence, false, this.#bytes)
    let at = HEADER_BYTES
    for (const [key, checksummed] of this.#rows) {
      const keyBytes = data.write(key, at + ROW_HEADER_BYTES)
      data.writeUInt32BE(checksummed.length, data.writeUInt32BE(keyBytes, at))
      at += ROW_HEADER_BYTES + keyBytes
      data.set(checksummed, at)
      at += checksummed.length
    }
    return { sequence, isLast: false, data: withChecksum(idOf(start), data) }
  }
}

export function lastChunk(start: LogStart, sequence: number, { count, sum }: Totals): SnapshotChunk {
  const data = chunkOf(sequence, true, LAST_BYTES)
  data.writeUIntBE(sum, data.writeUIntBE(count, HEADER_BYTES, NUMBER_BYTES), NUMBER_BYTES)
  return { sequence, isLast: true, data: withChecksum(idOf(start), data) }
}

/** Returns what is wrong with a chunk of this snapshot, or undefined if it is intact. */
export function chunkFault(snapshot: SnapshotId, data: Buffer): string | undefined {
  return faultOf(idOf(snapshot), data, HEADER_BYTES)
}

/** Reads the chunks of one snapshot in order, and computes their totals. */
export class ChunkReader {
  readonly #snapshot: SnapshotId
  #next: number | undefined = 0
  #received = NO_RECORDS
  #announced: Totals | undefined

  constructor(snapshot: SnapshotId) {
    this.#snapshot = snapshot
  }

  get next(): number | undefined {
    return this.#next
  }

  /**
   * Returns the chunk's rows, or undefined if the chunk is out of sequence. The last chunk has no rows.
   * Throws a `DamagedSnapshotError`.
   */
  read(chunk: Uint8Array): readonly SnapshotRow[] | undefined {
    const data = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length)
    const fault = chunkFault(this.#snapshot, data)
    if (fault !== undefined) throw damaged(this.#snapshot, `chunk ${this.#next}: ${fault}`)
    if (data.readUIntBE(CHECKSUM_BYTES, NUMBER_BYTES) !== this.#next) return undefined
    return data[HEADER_BYTES - 1] === 1 ? this.#readTotals(data) : this.#readRows(data)
  }

  /** Call this once the rows that `read` returned are stored. */
  advance(rows: readonly SnapshotRow[]): void {
    for (const [, checksummed] of rows) this.#received = plus(this.#received, checksumOf(checksummed))
    this.#next = this.#announced === undefined ? this.#next! + 1 : undefined
  }

  /**
   * Returns the totals of the whole snapshot. Throws a `DamagedSnapshotError` if they differ from what the
   * sender announced.
   */
  totals(): Totals {
    const { count, sum } = this.#received
    const announced = this.#announced
    if (announced === undefined) throw damaged(this.#snapshot, `chunk ${this.#next} has not been received`)
    if (areEqual(announced, this.#received)) return announced
    throw damaged(
      this.#snapshot,
      `${announced.count} records with sum ${announced.sum} were announced, and ${count} with sum ${sum} received`,
    )
  }

  #readTotals(data: Buffer): readonly SnapshotRow[] {
    const count = data.readUIntBE(HEADER_BYTES, NUMBER_BYTES)
    this.#announced = { count, sum: data.readUIntBE(HEADER_BYTES + NUMBER_BYTES, NUMBER_BYTES) }
    return []
  }

  #readRows(data: Buffer): readonly SnapshotRow[] {
    const rows: SnapshotRow[] = []
    for (let at = HEADER_BYTES; at < data.length;) {
      const keyAt = at + ROW_HEADER_BYTES
      const valueAt = keyAt + data.readUInt32BE(at)
      at = valueAt + data.readUInt32BE(at + 4)
      const key = data.toString('utf8', keyAt, valueAt)
      const checksummed = data.subarray(valueAt, at)
      const fault = faultOf(key, checksummed, CHECKSUM_BYTES)
      if (fault !== undefined) throw damaged(this.#snapshot, `record '${key}': ${fault}`)
      rows.push([key, checksummed])
    }
    return rows
  }
}

function chunkOf(sequence: number, isLast: boolean, bytes: number): Buffer {
  const data = Buffer.allocUnsafe(bytes)
  data[data.writeUIntBE(sequence, CHECKSUM_BYTES, NUMBER_BYTES)] = isLast ? 1 : 0
  return data
}

function idOf({ index, term }: SnapshotId): string {
  return `snapshot ${index}/${term}`
}

function damaged({ index, term }: SnapshotId, what: string): DamagedSnapshotError {
  return new DamagedSnapshotError(
    `the snapshot of entry ${index} of term ${term} is not as it was sent: ${what}`,
  )
}
