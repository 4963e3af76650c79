import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { NOBODY } from '../../../raft/index.js'
import { incarnationOf, memberName, numberOf } from '../../platform/member-id.js'
import { exists, makeDirectory } from '../files/directory.js'
import { ForeignDataError, failedRead, unusable } from '../files/errors.js'
import { type Database, isDatabase, openDatabase } from '../leveldb/database.js'
import {
  type DiskIdentity,
  damaged,
  decodeIdentity,
  decodeMarker,
  encodeHardState,
  encodeIdentity,
  HARD_STATE_KEY,
  IDENTITY_KEY,
  type Identity,
  isBlank,
  MARKER_KEY,
  missingFile,
} from './format.js'
import { convertLog, removeOldLog } from './format-1.js'
import { replaySegments, type TornWrite } from './replay.js'
import { SegmentLogStore } from './segment-log-store.js'
import { SegmentWriter } from './segment-writer.js'
import { WRITE_COUNTER, WriteCounter } from './write-counter.js'

/**
 * The folder with the log segments and the LevelDB that records their owner, so that one rename replaces
 * both. Every release uses this LevelDB's lock as the lock of the data directory.
 */
export const LOG_DATABASE = 'db'
const FIRST_HARD_STATE = { term: 0, vote: NOBODY }
const FIRST_HEAD = { lastIndex: 0, lastTerm: 0, writes: 0 }
const DISKS = 2 ** 48 - 1

export interface OpenedLog {
  readonly log: SegmentLogStore
  /** The number of the current `records-<generation>`. */
  readonly generation: number
  /**
   * The stored identity, whose `nodeId` may be a later incarnation than the caller asked for: see
   * `member-id.ts`.
   */
  readonly identity: DiskIdentity
  /** The interrupted write that was dropped while opening, if any. */
  readonly torn: TornWrite | undefined
}

/**
 * Opens the log in `directory`, and creates it at the node's first start. From then on, the directory belongs
 * to that node and cluster. A new directory gets a random disk number unless `identity` has one. Rejects with
 * a `ForeignDataError`, `LockedDirectoryError`, `UnusableDirectoryError` or `DamagedLogError`.
 */
export async function openLog(
  directory: string,
  identity: Identity & Partial<DiskIdentity>,
): Promise<OpenedLog> {
  const writeCounter = await openWriteCounter(directory)
  let database: Database | undefined
  try {
    database = await openDatabase({
      directory,
      name: LOG_DATABASE,
      // A new log begins as an empty log of format 1, which is then converted. So only one code path creates
      // the first segment.
      first: [
        [IDENTITY_KEY, encodeIdentity({ disk: randomInt(1, DISKS), ...identity })],
        [HARD_STATE_KEY, encodeHardState(FIRST_HARD_STATE, FIRST_HEAD)],
      ],
      damaged,
    })
    const found = await identityIn(database)
    checkIdentity(found, directory, identity)
    return { ...(await openSegments(database, writeCounter, found)), identity: found }
  } catch (error) {
    await database?.close()
    await writeCounter.close()
    throw unusable(directory, error)
  }
}

/**
 * Opens the segments, after converting a log of format 1. Leaves the segments unchanged if the log is
 * damaged.
 */
async function openSegments(
  database: Database,
  writeCounter: WriteCounter,
  identity: DiskIdentity,
): Promise<Omit<OpenedLog, 'identity'>> {
  const stored = await get(database, MARKER_KEY)
  const marker =
    stored === undefined ? await convertLog(database, writeCounter, identity) : decodeMarker(stored)
  const { log, found, torn } = await replaySegments(database.location, marker)
  writeCounter.check(log.head.writes)
  await removeOldLog(database)
  const writer = await SegmentWriter.after(found)
  try {
    // Mark all recovered writes as acknowledged, because the node is about to act on them.
    if (!isBlank(log) && log.head.writes > writeCounter.synced) await writeCounter.store(log.head.writes)
    return { log: new SegmentLogStore(database, writeCounter, writer, log), generation: log.generation, torn }
  } catch (error) {
    await writer.close()
    throw error
  }
}

/**
 * Resolves with the node that owns `directory`, or undefined if it never had a log. Rejects with an
 * `UnusableDirectoryError` or a `DamagedLogError`.
 */
export async function ownerOf(directory: string): Promise<Identity | undefined> {
  const writeCounter = await WriteCounter.open(directory)
  await writeCounter?.close()
  const location = join(directory, LOG_DATABASE)
  const mayBeNew = writeCounter === undefined || writeCounter.acknowledged === 0
  if (mayBeNew && !(await isDatabase(location))) return undefined
  if (!(await exists(location))) throw missingFile(LOG_DATABASE)
  const database = await openDatabase({ directory, name: LOG_DATABASE, first: [], damaged })
  try {
    const { clusterId, nodeId } = await identityIn(database)
    return { clusterId, nodeId }
  } finally {
    await database.close()
  }
}

/**
 * True if a node may have acknowledged a write in `directory`. Also true if the write counter can't be read.
 */
export async function hasWrites(directory: string): Promise<boolean> {
  try {
    const writeCounter = await WriteCounter.open(directory)
    await writeCounter?.close()
    return writeCounter !== undefined && writeCounter.acknowledged > 0
  } catch {
    return true
  }
}

/**
 * The counter is created before the database, so that a lost database is not mistaken for one that never
 * existed.
 */
async function openWriteCounter(directory: string): Promise<WriteCounter> {
  try {
    const writeCounter = await WriteCounter.open(directory)
    const hasDatabase = await exists(join(directory, LOG_DATABASE))
    if (writeCounter === undefined) {
      if (hasDatabase) throw missingFile(WRITE_COUNTER)
      await makeDirectory(directory)
      return await WriteCounter.create(directory)
    }
    if (hasDatabase || writeCounter.acknowledged === 0) return writeCounter
    await writeCounter.close()
    throw missingFile(LOG_DATABASE)
  } catch (error) {
    throw unusable(directory, error)
  }
}

async function get(database: Database, key: string): Promise<Buffer | undefined> {
  try {
    return await database.get(key)
  } catch (error) {
    throw failedRead(error, (what, options) => damaged(key, what, options))
  }
}

async function identityIn(database: Database): Promise<DiskIdentity> {
  const value = await get(database, IDENTITY_KEY)
  if (value === undefined) throw damaged(IDENTITY_KEY, 'it is missing')
  return decodeIdentity(value)
}

function checkIdentity(found: Identity, directory: string, expected: Identity): void {
  if (found.clusterId !== expected.clusterId)
    throw new ForeignDataError(directory, `cluster '${found.clusterId}'`, `cluster '${expected.clusterId}'`)
  const isSameOrLater =
    numberOf(found.nodeId) === numberOf(expected.nodeId) &&
    incarnationOf(found.nodeId) >= incarnationOf(expected.nodeId)
  if (!isSameOrLater) {
    const [owner, node] = [found.nodeId, expected.nodeId].map((id) => `node ${memberName(id)}`)
    throw new ForeignDataError(directory, owner!, node!)
  }
}
