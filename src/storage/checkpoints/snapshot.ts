import { assert, type LogStart } from '../../../raft/index.js'
import {
  ClosedSnapshotError,
  NoSuchChunkError,
  type SnapshotChunk,
  type SnapshotSource,
} from '../../replica/ports/snapshot.js'
import { checksumOf } from '../leveldb/checksum.js'
import type { Database } from '../leveldb/database.js'
import { codeOf, failedRead } from '../leveldb/errors.js'
import { readRows } from '../leveldb/read-rows.js'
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

const ROWS_PER_READ = 512

type LevelSnapshot = ReturnType<Database['snapshot']>
type RowIterator = ReturnType<typeof rowsAfter>

/** Reads from a LevelDB snapshot: checkpoints written meanwhile are not seen. */
export class LevelSnapshotSource implements SnapshotSource {
  readonly #database: Database
  readonly #snapshot: LevelSnapshot
  readonly #checkpoint: Checkpoint
  /** The row before each chunk that was read so far, and before the next one. */
  readonly #after: string[] = [RECORD_ROWS.gt]
  #iterator: RowIterator | undefined
  /** The chunk that the next rows of the iterator belong to. */
  #position = 0
  /** Of the chunks read so far. */
  #totals = NO_RECORDS
  /** Read from the iterator, and in no chunk yet. */
  #rows: [string, Buffer][] = []
  #busy = false

  constructor(database: Database, snapshot: LevelSnapshot, checkpoint: Checkpoint) {
    this.#database = database
    this.#snapshot = snapshot
    this.#checkpoint = checkpoint
  }

  static async open(database: Database): Promise<LevelSnapshotSource> {
    let snapshot: LevelSnapshot | undefined
    try {
      snapshot = database.snapshot()
      const row = await database.get(CHECKPOINT_KEY, { snapshot })
      if (row === undefined) throw damaged(CHECKPOINT_KEY, 'it is missing')
      return new LevelSnapshotSource(database, snapshot, decodeCheckpoint(row))
    } catch (error) {
      await snapshot?.close()
      throw explain(error)
    }
  }

  get start(): LogStart {
    return this.#checkpoint.start
  }

  async chunk(sequence: number): Promise<SnapshotChunk> {
    assert(!this.#busy, 'one chunk at a time', { sequence })
    this.#busy = true
    try {
      // Where a chunk begins is known once the one before it has been read.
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

  async close(): Promise<void> {
    await this.#iterator?.close()
    await this.#snapshot.close()
  }

  async #iteratorAt(sequence: number): Promise<RowIterator> {
    if (sequence === this.#position && this.#iterator !== undefined) return this.#iterator
    await this.#iterator?.close()
    this.#iterator = rowsAfter(this.#database, this.#snapshot, this.#after[sequence]!)
    this.#rows = []
    this.#position = sequence
    return this.#iterator
  }

  async #read(sequence: number): Promise<SnapshotChunk> {
    const iterator = await this.#iteratorAt(sequence)
    const isFirstTime = this.#after.length === sequence + 1
    const builder = new ChunkBuilder()
    let after: string | undefined
    for (;;) {
      if (this.#rows.length === 0) this.#rows = await nextRows(iterator)
      const taken = fill(builder, this.#rows)
      if (isFirstTime)
        for (const [, checksummed] of this.#rows.slice(0, taken))
          this.#totals = plus(this.#totals, checksumOf(checksummed))
      after = this.#rows[taken - 1]?.[0] ?? after
      const isFull = taken < this.#rows.length
      const isEnd = this.#rows.length === 0
      this.#rows = this.#rows.slice(taken)
      if (isFull || isEnd) break
    }
    if (after === undefined) {
      verifyTotals(this.#checkpoint, this.#totals)
      return lastChunk(this.start, sequence, this.#checkpoint.totals)
    }
    this.#after[sequence + 1] = after
    this.#position = sequence + 1
    return builder.finish(this.start, sequence)
  }
}

/** Shared by all snapshots, because a process has one thread pool. */
let lastRead: Promise<unknown> = Promise.resolve()

/**
 * One read at a time. LevelDB skips any number of deleted rows in one, which can take seconds. Four such reads would occupy all
 * threads of the pool, and the leader would step down because its log is not written.
 */
function nextRows(iterator: RowIterator): Promise<[string, Buffer][]> {
  const rows = lastRead.then(() => iterator.nextv(ROWS_PER_READ))
  lastRead = rows.then(
    () => undefined,
    () => undefined,
  )
  return rows
}

/** Returns how many of the rows went into the chunk. Throws a `DamagedRecordsError` rather than add a damaged one. */
function fill(builder: ChunkBuilder, rows: readonly [string, Buffer][]): number {
  let taken = 0
  for (const [row, checksummed] of rows) {
    const { key } = decodeRecord(recordKey(row), checksummed)
    if (!builder.add([key, checksummed])) break
    taken++
  }
  return taken
}

function rowsAfter(database: Database, snapshot: LevelSnapshot, after: string) {
  const { lt } = RECORD_ROWS
  return readRows(database, { gt: after, lt, snapshot }, CHUNK_BYTES_MAX)
}

/** What LevelDB says of a database that has been closed. */
const CLOSED = /^LEVEL_(DATABASE|ITERATOR|SNAPSHOT)_NOT_OPEN$/

function explain(error: unknown): unknown {
  if (CLOSED.test(String(codeOf(error))))
    return new ClosedSnapshotError('the checkpoint has been replaced or closed', { cause: error })
  return failedRead(error, (what, options) => damaged(CHECKPOINT_KEY, what, options))
}
