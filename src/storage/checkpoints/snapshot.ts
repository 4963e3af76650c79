import { assert, type LogStart } from '../../../raft/index.js'
import { ClosedSnapshotError, NoSuchChunkError, type SnapshotChunk } from '../../replica/ports/snapshot.js'
import { checksumOf } from '../files/checksum.js'
import { codeOf, failedRead } from '../files/errors.js'
import type { Database } from '../leveldb/database.js'
import { exclusively } from '../leveldb/exclusive.js'
import { rowsIn } from '../leveldb/read-rows.js'
import { CHUNK_BYTES_MAX, ChunkBuilder, lastChunk } from './chunks.js'
import {
  CHECKPOINT_KEY,
  type Checkpoint,
  damaged,
  decodeCheckpoint,
  decodeRecord,
  RECORD_ROWS,
  recordKey,
} from './format.js'
import { verifyTotals } from './load.js'
import { NO_RECORDS, plus } from './totals.js'

const READ_SIZE = { rows: 512, bytes: CHUNK_BYTES_MAX / 4 }

/**
 * Divides the records of a database into chunks. No checkpoint may be written meanwhile; `SharedSnapshot`
 * ensures that.
 */
export class LevelSnapshotSource {
  readonly #database: Database
  readonly #checkpoint: Checkpoint
  /** Element n is the key after which chunk n begins. It is known once chunk n - 1 has been read. */
  readonly #after: string[] = [RECORD_ROWS.gt]
  /** The totals of the chunks read so far. */
  #totals = NO_RECORDS
  #busy = false

  private constructor(database: Database, checkpoint: Checkpoint) {
    this.#database = database
    this.#checkpoint = checkpoint
  }

  static async open(database: Database): Promise<LevelSnapshotSource> {
    try {
      const row = await exclusively(database, () => database.get(CHECKPOINT_KEY))
      if (row === undefined) throw damaged(CHECKPOINT_KEY, 'it is missing')
      return new LevelSnapshotSource(database, decodeCheckpoint(row))
    } catch (error) {
      throw explain(error)
    }
  }

  get start(): LogStart {
    return this.#checkpoint.start
  }

  /** Implements `SnapshotSource.chunk`. */
  async chunk(sequence: number): Promise<SnapshotChunk> {
    assert(!this.#busy, 'one chunk at a time', { sequence })
    this.#busy = true
    try {
      // Read any skipped chunks first, because only that shows where this chunk begins.
      while (this.#after[sequence] === undefined) {
        const { isLast } = await this.#read(this.#after.length - 1)
        if (isLast) throw new NoSuchChunkError(this.start, sequence)
      }
      return await this.#read(sequence)
    } catch (error) {
      throw explain(error)
    } finally {
      this.#busy = false
    }
  }

  async #read(sequence: number): Promise<SnapshotChunk> {
    const builder = new ChunkBuilder()
    const range = { ...RECORD_ROWS, gt: this.#after[sequence]! }
    let totals = this.#totals
    let after: string | undefined
    reading: for await (const rows of rowsIn(this.#database, range, READ_SIZE)) {
      for (const [row, checksummed] of rows) {
        const { key } = decodeRecord(recordKey(row), checksummed)
        if (!builder.add([key, checksummed])) break reading
        totals = plus(totals, checksumOf(checksummed))
        after = row
      }
    }
    if (after === undefined) {
      verifyTotals(this.#checkpoint, this.#totals)
      return lastChunk(this.start, sequence, this.#checkpoint.totals)
    }
    if (this.#after.length === sequence + 1) {
      this.#after.push(after)
      this.#totals = totals
    }
    return builder.finish(this.start, sequence)
  }
}

const CLOSED = /^LEVEL_(DATABASE|ITERATOR)_NOT_OPEN$/

export function closedSnapshot(options?: ErrorOptions): ClosedSnapshotError {
  return new ClosedSnapshotError('the checkpoint has been replaced or closed', options)
}

function explain(error: unknown): unknown {
  if (CLOSED.test(String(codeOf(error)))) return closedSnapshot({ cause: error })
  return failedRead(error, (what, options) => damaged(CHECKPOINT_KEY, what, options))
}
