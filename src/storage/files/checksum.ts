import { crc32 } from 'node:zlib'
import { laterFormat } from '../../platform/other-format-error.js'
import { writeUnsigned } from '../../protocol/schema/big-endian.js'

/**
 * A stored value begins with a format byte and a CRC-32. The checksum also covers the key and the format
 * byte, so a value is valid only under its own key. A later format must not use the byte 2 (taken by format
 * 0) or 3 (taken by the write counter).
 */
const FORMAT = 1
export const CHECKSUM_BYTES = 5

/** Fills in the first `CHECKSUM_BYTES` of `value`, and returns it. */
export function withChecksum(key: string, value: Buffer, firstByte = FORMAT): Buffer {
  value[0] = firstByte
  writeUnsigned(value, computeChecksum(key, value), 1, 4)
  return value
}

/** Returns what is wrong with a checksummed value, or undefined if it is intact. */
export function faultOf(key: string, value: Buffer, bytesMin: number): string | undefined {
  if (value.length < bytesMin) return `it has ${value.length} bytes, at least ${bytesMin} are expected`
  if (computeChecksum(key, value) !== checksumOf(value)) return 'its checksum does not match'
  if (value[0] !== FORMAT) return `it has format ${value[0]}, and this version reads format ${FORMAT}`
  return undefined
}

/**
 * Like `faultOf`, for a value on this node's disk. Throws an `OtherFormatError` if the value is intact but
 * has a later format.
 */
export function damageOf(key: string, value: Buffer, bytesMin: number): string | undefined {
  const fault = faultOf(key, value, bytesMin)
  const format = fault === undefined ? FORMAT : (formatOf(key, value) ?? FORMAT)
  if (format > FORMAT) throw laterFormat(`'${key}' has the unknown format byte ${format}`)
  return fault
}

/** Returns the value's format byte, or undefined if its checksum does not match. */
export function formatOf(key: string, value: Buffer): number | undefined {
  const isIntact = value.length >= CHECKSUM_BYTES && computeChecksum(key, value) === checksumOf(value)
  return isIntact ? value[0] : undefined
}

export function checksumOf(value: Buffer): number {
  return value.readUInt32BE(1)
}

function computeChecksum(key: string, value: Buffer): number {
  return crc32(value.subarray(CHECKSUM_BYTES), crc32(key, value[0]))
}
