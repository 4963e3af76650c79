import type { Configuration, Entry, HardState, LogIndex, LogStart, Term } from '../../../raft/index.js'
import { writeUnsigned } from '../../protocol/schema/big-endian.js'
import { DamagedLogError } from '../../replica/ports/disk-errors.js'
import { CHECKSUM_BYTES, damageOf, withChecksum } from '../files/checksum.js'

/**
 * The encodings of the log's values. Each begins with a checksum that also covers its key (`checksum.ts`).
 * The identity and the marker are rows in LevelDB. The other values are parts of records (`log-record.ts`),
 * or rows in format 1.
 *
 *     hard-state              term, vote, then the log's head: last index, last term, write number
 *     identity                {"clusterId": …, "nodeId": …, "votes": …, "disk": …} as JSON
 *     log-start               {"generation": …, "start": …, "firstWrite": …} as JSON
 *     log/<index, 16 digits>  index, term, previous term, configuration length, configuration as JSON, payload
 *     marker                  {"marker": …} as JSON; absent in format 1
 *
 * Numbers are big-endian, 48 bits.
 */
const NUMBER_BYTES = 6
export const HARD_STATE_BYTES = CHECKSUM_BYTES + 5 * NUMBER_BYTES
const CONFIG_AT = CHECKSUM_BYTES + 4 * NUMBER_BYTES

export const IDENTITY_KEY = 'identity'
export const HARD_STATE_KEY = 'hard-state'
export const LOG_START_KEY = 'log-start'
export const LOG_PREFIX = 'log/'
export const MARKER_KEY = 'marker'
const CONVERTED = ' (written by a later version of Lockkeeper)'
const INDEX_DIGITS = 16

export interface Identity {
  readonly clusterId: string
  readonly nodeId: number
  /** Set only on a node that rejoins as a new member: true if it was a voter, and is to become one again. */
  readonly votes?: boolean
}

/** The identity of a data directory, which is unique and never changes. */
export interface DiskIdentity extends Identity {
  /**
   * A random number drawn when the directory is created, so that an emptied directory counts as another disk.
   */
  readonly disk: number
}

/** The end of the log. Every record repeats it, so that entries missing from the end are detected. */
export interface Head {
  readonly lastIndex: LogIndex
  readonly lastTerm: Term
  /** The number of records ever written in this directory. */
  readonly writes: number
}

/** Where the log begins, and which `records-<generation>` holds the checkpoint of the earlier entries. */
export interface LogBase {
  readonly generation: number
  /** Undefined until the first compaction. */
  readonly start: LogStart | undefined
  /** The number of the oldest write that the log still needs. Absent in format 1. */
  readonly firstWrite?: number
}

export const FIRST_BASE: LogBase = { generation: 1, start: undefined }

/**
 * An entry with the term of its predecessor. That term reveals a truncation that the disk has lost, because
 * the entry then follows the wrong predecessor (log matching, §3.5).
 */
export interface LoggedEntry {
  readonly entry: Entry
  readonly previousTerm: Term
}

export function logKey(index: LogIndex): string {
  return LOG_PREFIX + String(index).padStart(INDEX_DIGITS, '0')
}

export function encodeEntry({ index, term, payload, config }: Entry, previousTerm: Term): Buffer {
  const members = config === undefined ? undefined : Buffer.from(JSON.stringify(config))
  const payloadAt = CONFIG_AT + (members?.length ?? 0)
  const value = Buffer.allocUnsafe(payloadAt + payload.length)
  let at = writeUnsigned(value, index, CHECKSUM_BYTES, NUMBER_BYTES)
  at = writeUnsigned(value, term, at, NUMBER_BYTES)
  at = writeUnsigned(value, previousTerm, at, NUMBER_BYTES)
  at = writeUnsigned(value, members?.length ?? 0, at, NUMBER_BYTES)
  if (members !== undefined) value.set(members, at)
  value.set(payload, payloadAt)
  return withChecksum(logKey(index), value)
}

/** The payload is a view of `value`, which must not be reused. Throws a `DamagedLogError`. */
export function decodeEntry(key: string, value: Buffer): LoggedEntry {
  verify(key, value, CONFIG_AT)
  const index = numberIn(value, 0)
  const term = numberIn(value, 1)
  const previousTerm = numberIn(value, 2)
  const payloadAt = CONFIG_AT + numberIn(value, 3)
  const payload = value.subarray(payloadAt)
  if (payloadAt === CONFIG_AT) return { entry: { index, term, payload }, previousTerm }
  const config = JSON.parse(value.toString('utf8', CONFIG_AT, payloadAt)) as Configuration
  return { entry: { index, term, payload, config }, previousTerm }
}

export function encodeHardState({ term, vote }: HardState, { lastIndex, lastTerm, writes }: Head): Buffer {
  const value = Buffer.allocUnsafe(HARD_STATE_BYTES)
  let at = CHECKSUM_BYTES
  for (const n of [term, vote, lastIndex, lastTerm, writes]) at = writeUnsigned(value, n, at, NUMBER_BYTES)
  return withChecksum(HARD_STATE_KEY, value)
}

/** Throws a `DamagedLogError` if the value is damaged, as do the decoders below. */
export function decodeHardState(value: Buffer): { hardState: HardState; head: Head } {
  verify(HARD_STATE_KEY, value, HARD_STATE_BYTES)
  return {
    hardState: { term: numberIn(value, 0), vote: numberIn(value, 1) },
    head: { lastIndex: numberIn(value, 2), lastTerm: numberIn(value, 3), writes: numberIn(value, 4) },
  }
}

export function encodeIdentity({ clusterId, nodeId, votes, disk }: DiskIdentity): Buffer {
  return encodeJson(IDENTITY_KEY, { clusterId, nodeId, votes, disk })
}

export function decodeIdentity(value: Buffer): DiskIdentity {
  const identity = decodeJson(IDENTITY_KEY, value) as DiskIdentity
  return { ...identity, clusterId: identity.clusterId.replace(CONVERTED, '') }
}

/**
 * Alters the cluster id, so that release 0.1.0 takes the directory for another cluster's and leaves it alone.
 * That release would otherwise take the unknown format for damage, and repair it.
 */
export function encodeConvertedIdentity(identity: DiskIdentity): Buffer {
  return encodeIdentity({ ...identity, clusterId: identity.clusterId + CONVERTED })
}

export function encodeBase({ generation, start, firstWrite }: LogBase): Buffer {
  return encodeJson(LOG_START_KEY, { generation, start, firstWrite })
}

export function decodeBase(value: Buffer): LogBase {
  return decodeJson(LOG_START_KEY, value) as LogBase
}

export function encodeMarker(marker: Buffer): Buffer {
  return encodeJson(MARKER_KEY, { marker: marker.toString('hex') })
}

export function decodeMarker(value: Buffer): Buffer {
  return Buffer.from((decodeJson(MARKER_KEY, value) as { marker: string }).marker, 'hex')
}

/**
 * True if the node has never had a term or an entry. Such a node has acknowledged nothing, so its write
 * counter stays at 0.
 */
export function isBlank({ hardState, head }: { hardState: HardState; head: Head }): boolean {
  return hardState.term === 0 && head.lastIndex === 0
}

export function damaged(key: string, what: string, options?: ErrorOptions): DamagedLogError {
  return new DamagedLogError(`the log on disk is damaged at key '${key}': ${what}`, options)
}

export function missingFile(name: string): DamagedLogError {
  return new DamagedLogError(`the log on disk is damaged: '${name}' is missing, and this node has run before`)
}

function encodeJson(key: string, content: object): Buffer {
  return withChecksum(
    key,
    Buffer.concat([Buffer.alloc(CHECKSUM_BYTES), Buffer.from(JSON.stringify(content))]),
  )
}

function decodeJson(key: string, value: Buffer): unknown {
  verify(key, value, CHECKSUM_BYTES)
  return JSON.parse(value.toString('utf8', CHECKSUM_BYTES))
}

function verify(key: string, value: Buffer, bytesMin: number): void {
  const fault = damageOf(key, value, bytesMin)
  if (fault !== undefined) throw damaged(key, fault)
}

function numberIn(value: Buffer, k: number): number {
  return value.readUIntBE(CHECKSUM_BYTES + k * NUMBER_BYTES, NUMBER_BYTES)
}
