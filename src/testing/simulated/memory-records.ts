import { assert, type LogStart } from '../../../raft/index.js'
import type { CheckpointDraft, RecordStore } from '../../replica/ports/record-store.js'
import {
  NoSuchChunkError,
  type SnapshotChunk,
  type SnapshotSource,
  type Staging,
} from '../../replica/ports/snapshot.js'
import type { StateRecord } from '../../replica/ports/state-record.js'
import { ChunkBuilder, ChunkReader, lastChunk, type SnapshotRow } from '../../storage/checkpoints/chunks.js'
import { decodeRecord, encodeRecord } from '../../storage/checkpoints/format.js'
import { NO_RECORDS, plus } from '../../storage/checkpoints/totals.js'
import { checksumOf } from '../../storage/files/checksum.js'

export interface MemoryCheckpoint {
  readonly start: LogStart
  readonly rows: ReadonlyMap<string, Buffer>
}

export function recordsOf({ rows }: MemoryCheckpoint): StateRecord[] {
  return [...rows].map(([key, checksummed]) => decodeRecord(key, checksummed))
}

interface CheckpointDisk {
  checkpoint: MemoryCheckpoint | undefined
  readonly rowsPerChunk: number
  synced(what: 'checkpoint', change: () => void): Promise<void>
}

export class MemoryRecordStore implements RecordStore {
  readonly #disk: CheckpointDisk
  #draft: CheckpointDraft | undefined
  #writing = false

  constructor(disk: CheckpointDisk) {
    this.#disk = disk
  }

  get isWriting(): boolean {
    return this.#writing
  }

  start(): LogStart | undefined {
    return this.#disk.checkpoint?.start
  }

  async load(take: (records: readonly StateRecord[]) => void): Promise<LogStart | undefined> {
    const { checkpoint } = this.#disk
    if (checkpoint !== undefined) take(recordsOf(checkpoint))
    return checkpoint?.start
  }

  begin(start: LogStart): CheckpointDraft {
    assert(this.#draft === undefined, 'one checkpoint at a time', { start })
    assert(start.index >= (this.start()?.index ?? 0), 'checkpoints never go back', {
      start,
      before: this.start(),
    })
    const rows = new Map(this.#disk.checkpoint?.rows)
    const draft: CheckpointDraft = {
      isFull: false,
      put: (changes) => {
        assert(this.#draft === draft, 'a checkpoint that a snapshot has replaced is not continued', { start })
        for (const { key, value } of changes) {
          if (value === undefined) rows.delete(key)
          else rows.set(key, encodeRecord(key, value))
        }
      },
      write: async () => {
        this.#writing = true
        await this.#disk.synced('checkpoint', () => {
          this.#disk.checkpoint = { start, rows }
        })
        this.#writing = false
        this.#draft = undefined
      },
    }
    this.#draft = draft
    return draft
  }

  /** Drops the checkpoint in progress, because a peer's snapshot has replaced it. */
  installed(): void {
    this.#draft = undefined
  }

  async openSnapshot(): Promise<MemorySnapshotSource> {
    const { checkpoint } = this.#disk
    assert(checkpoint !== undefined, 'there is a checkpoint')
    return new MemorySnapshotSource(checkpoint, this.#disk.rowsPerChunk)
  }

  async openStaging(start: LogStart): Promise<MemoryStaging> {
    return new MemoryStaging(start)
  }
}

class MemorySnapshotSource implements SnapshotSource {
  readonly start: LogStart
  readonly #chunks: SnapshotChunk[] = []

  constructor({ start, rows }: MemoryCheckpoint, rowsPerChunk: number) {
    this.start = start
    let builder = new ChunkBuilder()
    let room = rowsPerChunk
    let totals = NO_RECORDS
    for (const row of rows) {
      if (room === 0 || !builder.add(row)) {
        this.#chunks.push(builder.finish(start, this.#chunks.length))
        builder = new ChunkBuilder()
        builder.add(row)
        room = rowsPerChunk
      }
      room--
      totals = plus(totals, checksumOf(row[1]))
    }
    if (!builder.isEmpty) this.#chunks.push(builder.finish(start, this.#chunks.length))
    this.#chunks.push(lastChunk(start, this.#chunks.length, totals))
  }

  async chunk(sequence: number): Promise<SnapshotChunk> {
    const chunk = this.#chunks[sequence]
    if (chunk === undefined) throw new NoSuchChunkError(this.start, sequence)
    return chunk
  }

  async close(): Promise<void> {}
}

export class MemoryStaging implements Staging {
  readonly start: LogStart
  readonly #reader: ChunkReader
  readonly #rows: SnapshotRow[] = []
  #isComplete = false
  #isLoaded = false

  constructor(start: LogStart) {
    this.start = start
    this.#reader = new ChunkReader(start)
  }

  get next(): number | undefined {
    return this.#reader.next
  }

  async put(data: Uint8Array): Promise<void> {
    const rows = this.#reader.read(data)
    if (rows === undefined) return
    this.#rows.push(...rows)
    this.#reader.advance(rows)
  }

  async complete(): Promise<void> {
    this.#reader.totals()
    this.#isComplete = true
  }

  async load(take: (records: readonly StateRecord[]) => void): Promise<void> {
    take(recordsOf(this.completed()))
    this.#isLoaded = true
  }

  async abandon(): Promise<void> {}

  /** Returns the loaded snapshot, for the disk to install as its checkpoint. */
  detach(): MemoryCheckpoint {
    assert(this.#isLoaded, 'a staging is loaded before it comes into force')
    return this.completed()
  }

  private completed(): MemoryCheckpoint {
    assert(this.#isComplete, 'a completed staging')
    return { start: this.start, rows: new Map(this.#rows) }
  }
}
