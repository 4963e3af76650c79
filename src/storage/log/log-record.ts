/**
 * Each write of the log is one record in a segment file:
 *
 *     marker    8 bytes
 *     checksum  CRC-32 of all that follows
 *     length    of the whole record
 *     head      the hard state, the end of the log after this write, and the number of the write
 *     base      its length and its value; empty unless the write moves the start of the log
 *     entries   the length and the value of each; the last one is the last of the log
 *
 * Lengths are big-endian, 32 bits; `format.ts` has the values. A truncation needs no field, because the head
 * says where the log ends. The marker is drawn at random for each log and never leaves its node. So a reader
 * can search for the next record after padding or damage, and no client can send bytes that look like one.
 */

import { crc32 } from 'node:zlib'
import type { HardState, LogIndex } from '../../../raft/index.js'
import { writeUnsigned } from '../../protocol/schema/big-endian.js'
import { damageOf } from '../files/checksum.js'
import { decodeHardState, encodeHardState, HARD_STATE_BYTES, HARD_STATE_KEY, type Head } from './format.js'
import { bytesBeforeZeroSector, isZeros, paddingAfter } from './sectors.js'
import { bytesOf } from './synced-file.js'

export const MARKER_BYTES = 8
const FIELD_BYTES = 4
const LENGTH_AT = MARKER_BYTES + FIELD_BYTES
const HEAD_AT = LENGTH_AT + FIELD_BYTES
const VALUES_AT = HEAD_AT + HARD_STATE_BYTES
const NO_BASE = Buffer.alloc(0)

export interface LogRecord {
  readonly hardState: HardState
  readonly head: Head
  readonly base: Buffer | undefined
  readonly entries: readonly Buffer[]
}

export interface SegmentContent {
  /** The intact records, in the order of the file. */
  readonly records: readonly LogRecord[]
  /** The highest write number in the file, counting damaged records whose head is intact. */
  readonly newestWrite: number
  /**
   * What follows the last intact record: only zeros, the remains of an interrupted write, or anything else.
   */
  readonly tail: 'empty' | 'torn' | 'damaged'
  /** The head of a damaged last record, if its structure is intact and only its values are altered. */
  readonly lastHead: Pick<LogRecord, 'hardState' | 'head'> | undefined
  /** True if at least half of the file is padding or otherwise unused. */
  readonly isSparse: boolean
}

export function encodeLogRecord(marker: Buffer, { hardState, head, base, entries }: LogRecord): Buffer {
  const values = [base ?? NO_BASE, ...entries]
  const bytes = Buffer.allocUnsafe(VALUES_AT + FIELD_BYTES * values.length + bytesOf(values))
  bytes.set(marker)
  writeUnsigned(bytes, bytes.length, LENGTH_AT, FIELD_BYTES)
  bytes.set(encodeHardState(hardState, head), HEAD_AT)
  let at = VALUES_AT
  for (const value of values) {
    bytes.set(value, writeUnsigned(bytes, value.length, at, FIELD_BYTES))
    at += FIELD_BYTES + value.length
  }
  writeUnsigned(bytes, crc32(bytes.subarray(LENGTH_AT)), MARKER_BYTES, FIELD_BYTES)
  return bytes
}

/**
 * Skips whatever can't be read; the caller detects missing records by their write numbers. The values are
 * views of `file`.
 */
export function decodeSegment(marker: Buffer, file: Buffer): SegmentContent {
  const records: LogRecord[] = []
  let [newestWrite, end, usedBytes] = [0, 0, 0]
  for (let at = file.indexOf(marker); at >= 0; at = file.indexOf(marker, Math.max(at + 1, end))) {
    const value = file.subarray(at + HEAD_AT, at + VALUES_AT)
    if (damageOf(HARD_STATE_KEY, value, HARD_STATE_BYTES) !== undefined) continue
    const { hardState, head } = decodeHardState(value)
    newestWrite = Math.max(newestWrite, head.writes)
    const bytes = file.subarray(at, at + file.readUInt32BE(at + LENGTH_AT))
    if (bytes.length <= VALUES_AT || crc32(bytes.subarray(LENGTH_AT)) !== bytes.readUInt32BE(MARKER_BYTES))
      continue
    const [base, ...entries] = valuesIn(bytes)
    records.push({ hardState, head, base: base?.length === 0 ? undefined : base, entries })
    end = at + bytes.length
    usedBytes += bytes.length
  }
  const tail = tailOf(marker, file, end)
  const lastHead = tail === 'damaged' ? headOfOnlyRecord(marker, file, end) : undefined
  return { records, newestWrite, tail, lastHead, isSparse: usedBytes <= file.length / 2 }
}

function tailOf(marker: Buffer, file: Buffer, end: number): SegmentContent['tail'] {
  if (isZeros(file.subarray(end))) return 'empty'
  const next = end + paddingAfter(end)
  return isZeros(file.subarray(end, next)) && isTorn(marker, file.subarray(next)) ? 'torn' : 'damaged'
}

/**
 * True if the tail looks like an interrupted write: one record that is well-formed up to a sector of zeros or
 * the end of the file.
 */
function isTorn(marker: Buffer, tail: Buffer): boolean {
  if (tail.includes(marker, 1)) return false
  const written = tail.subarray(0, bytesBeforeZeroSector(tail))
  if (written.length === 0) return true
  if (!hasHead(marker, written)) return false
  const length = written.readUInt32BE(LENGTH_AT)
  return written.length < length && !contradictsLength(written, length)
}

/**
 * Returns the head of a damaged record, provided that its lengths are consistent and only zeros follow it.
 * Otherwise the damage could hide a later write.
 */
function headOfOnlyRecord(marker: Buffer, file: Buffer, from: number): SegmentContent['lastHead'] {
  const at = file.indexOf(marker, from)
  const bytes = file.subarray(at)
  if (at < 0 || !hasHead(marker, bytes)) return undefined
  const length = bytes.readUInt32BE(LENGTH_AT)
  const isLast = endOfValues(bytes) === length && isZeros(bytes.subarray(length))
  return isLast ? decodeHardState(bytes.subarray(HEAD_AT, VALUES_AT)) : undefined
}

function hasHead(marker: Buffer, record: Buffer): boolean {
  const damage = damageOf(HARD_STATE_KEY, record.subarray(HEAD_AT, VALUES_AT), HARD_STATE_BYTES)
  return damage === undefined && record.subarray(0, MARKER_BYTES).equals(marker)
}

/**
 * Returns where the record's values end according to their length fields. It stops at the end of the bytes,
 * or at an entry of length zero.
 */
function endOfValues(record: Buffer): number {
  let end = VALUES_AT
  while (end + FIELD_BYTES <= record.length && (end === VALUES_AT || record.readUInt32BE(end) > 0))
    end += FIELD_BYTES + record.readUInt32BE(end)
  return end
}

/**
 * True if the values show that the record's length field is wrong. Without this check, a complete record with
 * an altered length could pass for torn.
 */
function contradictsLength(written: Buffer, length: number): boolean {
  const end = endOfValues(written)
  if (end + FIELD_BYTES <= written.length) return true
  if (end > written.length) return end > length
  const corrected = Buffer.from(written.subarray(LENGTH_AT, end))
  corrected.writeUInt32BE(end)
  return crc32(corrected) === written.readUInt32BE(MARKER_BYTES)
}

/**
 * True if the intact record contains a sector of zeros. If it is damaged later, it will look like a torn
 * write.
 */
export function resemblesTorn(record: Buffer): boolean {
  return bytesBeforeZeroSector(record) < record.length
}

/** Returns the index from which the record replaces the log. */
export function firstIndexOf({ head, entries }: LogRecord): LogIndex {
  return head.lastIndex - entries.length + 1
}

function valuesIn(record: Buffer): Buffer[] {
  const values: Buffer[] = []
  for (let at = VALUES_AT; at < record.length;) {
    const end = at + FIELD_BYTES + record.readUInt32BE(at)
    values.push(record.subarray(at + FIELD_BYTES, end))
    at = end
  }
  return values
}
