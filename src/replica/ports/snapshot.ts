import type { LogStart } from '../../../raft/index.js'
import type { StateRecord } from './state-record.js'

/**
 * A checkpoint that is open for sending. Its methods reject with a `ClosedSnapshotError` once this node
 * installs a peer's snapshot.
 */
export interface SnapshotSource {
  readonly start: LogStart
  /**
   * Reads a chunk. Chunks are numbered from 0 and can be read repeatedly, in any order, but skipping ahead is
   * as slow as reading the chunks in between. Rejects with a `NoSuchChunkError` or a `DamagedRecordsError`.
   * Calls must not overlap.
   */
  chunk(sequence: number): Promise<SnapshotChunk>
  close(): Promise<void>
}

export interface SnapshotChunk {
  readonly sequence: number
  readonly isLast: boolean
  /**
   * The chunk has at most 256 KiB, or a single record. It includes its number, the identity of its snapshot
   * and a checksum.
   */
  readonly data: Uint8Array
}

/**
 * The checkpoint that was being read has been replaced by the snapshot of a peer, or the disk has been
 * closed.
 */
export class ClosedSnapshotError extends Error {
  override readonly name = 'ClosedSnapshotError'
}

export class NoSuchChunkError extends Error {
  override readonly name = 'NoSuchChunkError'

  constructor({ index, term }: LogStart, sequence: number) {
    super(`the snapshot of entry ${index} of term ${term} has no chunk ${sequence}`)
  }
}

/** A snapshot that is at least as new as the request for it, with its cluster time and next fencing token. */
export interface Backup {
  readonly source: SnapshotSource
  /** The cluster time, in ms. */
  readonly at: number
  readonly nextToken: number
}

export interface Staging {
  readonly start: LogStart
  /** The number of the next chunk that is needed; undefined once all have been received. */
  readonly next: number | undefined
  /**
   * Stages the `next` chunk, and ignores any other. Rejects with a `DamagedSnapshotError` if the chunk is
   * altered or belongs to another snapshot; it can then be requested again. Calls must not overlap.
   */
  put(data: Uint8Array): Promise<void>
  /**
   * Makes the staged checkpoint durable once all chunks have been received. Rejects with a
   * `DamagedSnapshotError` if any record is missing.
   */
  complete(): Promise<void>
  /**
   * Passes the staged records to `take`, as `RecordStore.load` does, and verifies again that none is missing.
   * A failure here is the disk's fault, and leaves the current checkpoint intact.
   */
  load(take: (records: readonly StateRecord[]) => void): Promise<void>
  abandon(): Promise<void>
}

/** A snapshot, or a chunk of one, is not what its sender announced. */
export class DamagedSnapshotError extends Error {
  override readonly name = 'DamagedSnapshotError'
}
