/** A disk writes a sector whole or not at all, and the sectors of one write in any order. */
const SECTOR_BYTES = 512
/** Each write begins a block of its own, so that an interrupted one cannot harm an earlier one. */
const BLOCK_BYTES = 4096
const ZEROS = Buffer.alloc(SECTOR_BYTES)

/** The number of bytes from this offset to the beginning of a block. */
export function paddingAfter(offset: number): number {
  return (BLOCK_BYTES - (offset % BLOCK_BYTES)) % BLOCK_BYTES
}

export function isZeros(bytes: Buffer): boolean {
  return bytes.equals(Buffer.alloc(bytes.length))
}

/** The number of bytes before the first sector that has only zeros, or all of them. `bytes` must begin a sector. */
export function bytesBeforeZeroSector(bytes: Buffer): number {
  for (let at = 0; at < bytes.length; at += SECTOR_BYTES) {
    const length = Math.min(SECTOR_BYTES, bytes.length - at)
    if (bytes[at] === 0 && ZEROS.compare(bytes, at, at + length, 0, length) === 0) return at
  }
  return bytes.length
}
