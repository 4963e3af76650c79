import { CHECKSUM_BYTES, formatOf } from '../../storage/files/checksum.js'

/** Values of format 0 have today's checksum, after this first byte. */
const FIRST_BYTE = 2

/** Whether this is an intact value of format 0. */
export function isOldValue(key: string, value: Buffer): boolean {
  return formatOf(key, value) === FIRST_BYTE
}

export function contentOf(value: Buffer): Buffer {
  return value.subarray(CHECKSUM_BYTES)
}
