/** Format 1 has kept the log in LevelDB. This reads such a log, and converts it to segments. */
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
/** This covers the record of an entry, a copy of its row and the deletion of that row, all without the payload. */
const ROOM_PER_ENTRY_BYTES = 200
/** The start of the log and its entries. */
const OLD_ROWS = { gte: LOG_START_KEY, lt: 'log0' } as const

/**
 * Copies the log into segments, and resolves with their marker. The one write that stores the marker puts them in force; after a
 * crash before it, the next start begins again. Rejects with a `DamagedLogError` or, for lack of room, an
 * `UnusableDirectoryError` before it has changed anything.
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
    // If the disk is full, the earlier version needs the room to start again.
    for (const segment of await Segment.list(location)) await segment.remove()
    throw error
  }
  const { log } = await replaySegments(location, marker)
  assert(log.entries.length === old.entries.length, 'a converted log has all entries')
  // Release 0.2.0 reads the counter first, and from here on it refuses the directory because of its format.
  await writeCounter.store(writeCounter.acknowledged)
  await database
    .batch()
    .put(MARKER_KEY, encodeMarker(marker))
    .put(IDENTITY_KEY, encodeConvertedIdentity(identity))
    .write({ sync: true })
  return marker
}

/** Each payload is copied to a segment, and LevelDB may copy it once more while it deletes the rows. */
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

/** Frees the space of a log that has been converted. The hard state goes last, and until then shows that work is left. */
export async function removeOldLog(database: Database): Promise<void> {
  if (!(await database.has(HARD_STATE_KEY))) return
  // `clear` would write while its iterator is open.
  for await (const rows of rowsIn(database, OLD_ROWS, READ_SIZE))
    await database.batch(rows.map(([key]) => ({ type: 'del', key })))
  // In Node.js, `Level` is this class.
  await (database as unknown as ClassicLevel).compactRange(HARD_STATE_KEY, OLD_ROWS.lt)
  await database.del(HARD_STATE_KEY)
}

/**
 * Each entry gets a record of its own, so that a damaged byte costs only one. The base comes last, so that no part of the
 * records is taken for a log. The numbers of the writes continue, so that the write counter exposes a copy of the old log.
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
 * Reads the whole database in one pass and verifies all of it: LevelDB opens without complaint although entries are missing
 * from the middle. Rejects with a `DamagedLogError`; never returns part of a log.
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
