import type { LogStart } from '../../../raft/index.js'
import { DamagedRecordsError } from '../../replica/ports/disk-errors.js'
import type { StateRecord } from '../../replica/ports/state-record.js'
import { CHECKSUM_BYTES, damageOf, withChecksum } from '../files/checksum.js'
import type { Totals } from './totals.js'

/**
 * The rows of a checkpoint database. Each value has a checksum that also covers its record's key.
 *
 *     checkpoint   {"start": …, "totals": …, "hasPending": …} as JSON; absent until the first checkpoint
 *     r/<key>      the record's value
 *     p/<key>      a pending change, which `settlePending` applies; an empty value deletes the record
 */
export const CHECKPOINT_KEY = 'checkpoint'
const RECORD_PREFIX = 'r/'

export const RECORD_ROWS = { gt: RECORD_PREFIX, lt: 'r0' } as const
export const PENDING_ROWS = { gt: 'p/', lt: 'p0' } as const

export interface Checkpoint {
  readonly start: LogStart
  /** The totals of the records once the pending changes are applied. */
  readonly totals: Totals
  /**
   * True if the pending changes on disk belong to this checkpoint. Otherwise any that exist are left from an
   * unfinished checkpoint.
   */
  readonly hasPending: boolean
}

export function rowKey(key: string): string {
  return RECORD_PREFIX + key
}

export function recordKey(row: string): string {
  return row.slice(RECORD_PREFIX.length)
}

export function encodeRecord(key: string, value: Uint8Array): Buffer {
  const checksummed = Buffer.allocUnsafe(CHECKSUM_BYTES + value.length)
  checksummed.set(value, CHECKSUM_BYTES)
  return withChecksum(key, checksummed)
}

/** The returned value is a view of `checksummed`. Throws a `DamagedRecordsError`. */
export function decodeRecord(key: string, checksummed: Buffer): StateRecord {
  verify(key, checksummed)
  return { key, value: checksummed.subarray(CHECKSUM_BYTES) }
}

export function encodeCheckpoint(checkpoint: Checkpoint): Buffer {
  return encodeRecord(CHECKPOINT_KEY, Buffer.from(JSON.stringify(checkpoint)))
}

/** Throws a `DamagedRecordsError` if the value is damaged. */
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
