import { CHECKSUM_BYTES, formatOf } from '../../storage/files/checksum.js'

/** A value of format 0 begins with this byte. Its checksum is computed as in the current format. */
const FIRST_BYTE = 2

export function isOldValue(key: string, value: Buffer): boolean {
  return formatOf(key, value) === FIRST_BYTE
}

export function contentOf(value: Buffer): Buffer {
  return value.subarray(CHECKSUM_BYTES)
}
