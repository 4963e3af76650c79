import type { StateRecord } from '../../replica/ports/state-record.js'
import { ChunkReader, type SnapshotId } from './chunks.js'
import { decodeRecord } from './format.js'

/**
 * Reads the records of a snapshot from its chunks, in order. Throws a `DamagedSnapshotError` if the snapshot
 * is damaged or incomplete.
 */
export class SnapshotUnpacker {
  readonly #reader: ChunkReader

  constructor(snapshot: SnapshotId) {
    this.#reader = new ChunkReader(snapshot)
  }

  /** Returns the chunk's records, or none if the chunk is out of sequence. */
  take(chunk: Uint8Array): readonly StateRecord[] {
    const rows = this.#reader.read(chunk)
    if (rows === undefined) return []
    this.#reader.advance(rows)
    return rows.map(([key, checksummed]) => decodeRecord(key, checksummed))
  }

  /** Verifies the totals. Call this after the last chunk. */
  finish(): void {
    this.#reader.totals()
  }
}
