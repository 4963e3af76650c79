import type { LogStart } from '../../../raft/index.js'
import { DamagedRecordsError } from '../../replica/ports/disk-errors.js'
import type { StateRecord } from '../../replica/ports/state-record.js'
import { CHECKSUM_BYTES, damageOf, withChecksum } from '../files/checksum.js'
import type { Totals } from './totals.js'

/**
 * Keys and values on disk, each value with a checksum that also covers its record's key:
 *
 *     checkpoint   {"start": …, "totals": …, "hasPending": …} as JSON; absent until the first checkpoint
 *     r/<key>      the record's value
 *     p/<key>      a change of the record that `settlePending` applies; empty: the record is deleted
 */
export const CHECKPOINT_KEY = 'checkpoint'
const RECORD_PREFIX = 'r/'

/** The rows that are records. */
export const RECORD_ROWS = { gt: RECORD_PREFIX, lt: 'r0' } as const
/** The rows that are pending changes. */
export const PENDING_ROWS = { gt: 'p/', lt: 'p0' } as const

export interface Checkpoint {
  readonly start: LogStart
  /** Of its records, with the pending changes. */
  readonly totals: Totals
  /** The pending changes belong to it. Otherwise they are those of a checkpoint that was not completed. */
  readonly hasPending: boolean
}

export function rowKey(key: string): string {
  return RECORD_PREFIX + key
}

/** `row`: of a record, or of a pending change. */
export function recordKey(row: string): string {
  return row.slice(RECORD_PREFIX.length)
}

export function encodeRecord(key: string, value: Uint8Array): Buffer {
  const checksummed = Buffer.allocUnsafe(CHECKSUM_BYTES + value.length)
  checksummed.set(value, CHECKSUM_BYTES)
  return withChecksum(key, checksummed)
}

/** The value is a view of `checksummed`. Throws a `DamagedRecordsError`. */
export function decodeRecord(key: string, checksummed: Buffer): StateRecord {
  verify(key, checksummed)
  return { key, value: checksummed.subarray(CHECKSUM_BYTES) }
}

export function encodeCheckpoint(checkpoint: Checkpoint): Buffer {
  return encodeRecord(CHECKPOINT_KEY, Buffer.from(JSON.stringify(checkpoint)))
}

/** Throws a `DamagedRecordsError`. */
export function decodeCheckpoint(checksummed: Buffer): Checkpoint {
  verify(CHECKPOINT_KEY, checksummed)
  return JSON.parse(checksummed.toString('utf8', CHECKSUM_BYTES)) as Checkpoint
}

export function damaged(key: string, what: string, options?: ErrorOptions): DamagedRecordsError {
  return new DamagedRecordsError(`the checkpoint on disk is damaged at record '${key}': ${what}`, options)
}

function verify(key: string, checksummed: Buffer): void {
  const fault = damageOf(key, checksummed, CHECKSUM_BYTES)
  if (fault !== undefined) throw damaged(key, fault)
}
