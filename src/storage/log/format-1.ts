/** Format 1 keeps the log in LevelDB. This file reads such a log, and converts it to segments. */
import { randomBytes } from 'node:crypto'
import { statfs } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { ClassicLevel } from 'classic-level'
import { assert } from '../../../raft/index.js'
import { syncDirectory } from '../files/directory.js'
import { failedRead, UnusableDirectoryError } from '../files/errors.js'
import type { Database } from '../leveldb/database.js'
import { rowsIn } from '../leveldb/read-rows.js'
import {
  type DiskIdentity,
  damaged,
  encodeBase,
  encodeConvertedIdentity,
  encodeEntry,
  encodeMarker,
  HARD_STATE_KEY,
  IDENTITY_KEY,
  LOG_START_KEY,
  MARKER_KEY,
} from './format.js'
import { type LoadedLog, LogReader } from './log-reader.js'
import { type LogRecord, MARKER_BYTES } from './log-record.js'
import { replaySegments } from './replay.js'
import { Segment } from './segment.js'
import { SEGMENT_BYTES_MAX } from './segment-writer.js'
import type { WriteCounter } from './write-counter.js'

const READ_SIZE = { rows: 4096, bytes: 4 * 1024 * 1024 }
const MIB = 1024 * 1024
/**
 * The disk space needed to convert one entry, without its payload: its record, a copy of its row, and the
 * deletion of that row.
 */
const ROOM_PER_ENTRY_BYTES = 200
/** The rows that hold the start of the log and its entries. */
const OLD_ROWS = { gte: LOG_START_KEY, lt: 'log0' } as const

/**
 * Copies the log into segments, and resolves with their marker. Storing the marker commits the conversion;
 * after a crash before that, the next start converts again. Rejects without changing the log if it is damaged
 * (`DamagedLogError`) or the disk lacks room (`UnusableDirectoryError`).
 */
export async function convertLog(
  database: Database,
  writeCounter: WriteCounter,
  identity: DiskIdentity,
): Promise<Buffer> {
  const { location } = database
  const old = await readOldLog(database)
  writeCounter.check(old.head.writes)
  for (const abandoned of await Segment.list(location)) await abandoned.remove()
  await checkRoom(dirname(location), old)
  const marker = randomBytes(MARKER_BYTES)
  try {
    await writeSegments(new Segment(location, marker, 1), old)
  } catch (error) {
    // Remove the partial segments: if the disk is full, the earlier release needs the room to start again.
    for (const segment of await Segment.list(location)) await segment.remove()
    throw error
  }
  const { log } = await replaySegments(location, marker)
  assert(log.entries.length === old.entries.length, 'a converted log has all entries')
  // Rewrite the counter in the new format, which makes release 0.2.0 refuse the directory from here on.
  await writeCounter.store(writeCounter.acknowledged)
  await database
    .batch()
    .put(MARKER_KEY, encodeMarker(marker))
    .put(IDENTITY_KEY, encodeConvertedIdentity(identity))
    .write({ sync: true })
  return marker
}

/**
 * Each payload counts twice: it is copied to a segment, and LevelDB may copy it again while deleting the
 * rows.
 */
async function checkRoom(directory: string, { entries }: LoadedLog): Promise<void> {
  if (entries.length === 0) return
  let neededBytes = MIB
  for (const { payload } of entries) neededBytes += 2 * payload.length + ROOM_PER_ENTRY_BYTES
  const { bavail, bsize } = await statfs(directory)
  if (bavail * bsize >= neededBytes) return
  throw new UnusableDirectoryError(
    directory,
    `converting its log needs ${Math.ceil(neededBytes / MIB)} MiB, and ${Math.floor((bavail * bsize) / MIB)} MiB are free`,
    'nothing was converted; make room on its disk, or start the earlier version again',
  )
}

/**
 * Frees the space of a converted log. The hard state is deleted last, so its presence shows that the removal
 * is unfinished.
 */
export async function removeOldLog(database: Database): Promise<void> {
  if (!(await database.has(HARD_STATE_KEY))) return
  // `database.clear` is not used, because it would write while its iterator is open.
  for await (const rows of rowsIn(database, OLD_ROWS, READ_SIZE))
    await database.batch(rows.map(([key]) => ({ type: 'del', key })))
  // The cast is safe, because in Node.js `Level` is `ClassicLevel`.
  await (database as unknown as ClassicLevel).compactRange(HARD_STATE_KEY, OLD_ROWS.lt)
  await database.del(HARD_STATE_KEY)
}

/**
 * Writes the old log as segments. Each entry gets its own record, so that a damaged byte costs only one
 * entry. The base (the start of the log) comes last, so that an incomplete conversion is never taken for a
 * log. Write numbers continue from the old log, so that the write counter detects a rollback to that log.
 */
async function writeSegments(first: Segment, old: LoadedLog): Promise<void> {
  const { hardState, generation, start } = old
  const firstWrite = old.head.writes + 1
  let [segment, writes, previousTerm, bytes] = [first, firstWrite, start?.term ?? 0, 0]
  const records: LogRecord[] = []
  for (const entry of old.entries) {
    const value = encodeEntry(entry, previousTerm)
    const head = { lastIndex: entry.index, lastTerm: entry.term, writes: writes++ }
    records.push({ hardState, head, base: undefined, entries: [value] })
    previousTerm = entry.term
    bytes += value.length
    if (bytes < SEGMENT_BYTES_MAX) continue
    await segment.pack(records.splice(0))
    segment = segment.next()
    bytes = 0
  }
  const base = encodeBase({ generation, start, firstWrite })
  await segment.pack([...records, { hardState, head: { ...old.head, writes }, base, entries: [] }])
  await syncDirectory(segment.location)
}

/**
 * Reads and verifies the whole database, because LevelDB opens without complaint even if entries are missing.
 * Rejects with a `DamagedLogError` rather than return part of a log.
 */
async function readOldLog(database: Database): Promise<LoadedLog> {
  const reader = new LogReader()
  try {
    for await (const rows of rowsIn(database, {}, READ_SIZE))
      for (const [key, value] of rows) reader.take(key, value)
    return reader.finish()
  } catch (error) {
    throw failedRead(error, (what, options) => damaged(reader.nextKey, what, options))
  }
}
