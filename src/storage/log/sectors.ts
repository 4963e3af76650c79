/** A disk writes each sector atomically, but the sectors of one write in any order. */
const SECTOR_BYTES = 512
/** Each write begins a new block, so that an interrupted write cannot damage an earlier one. */
const BLOCK_BYTES = 4096
const ZEROS = Buffer.alloc(SECTOR_BYTES)

/** The number of bytes from this offset to the next block boundary. */
export function paddingAfter(offset: number): number {
  return (BLOCK_BYTES - (offset % BLOCK_BYTES)) % BLOCK_BYTES
}

export function isZeros(bytes: Buffer): boolean {
  return bytes.equals(Buffer.alloc(bytes.length))
}

/**
 * Returns the offset of the first all-zero sector, or the length if there is none. `bytes` must begin at a
 * sector boundary.
 */
export function bytesBeforeZeroSector(bytes: Buffer): number {
  for (let at = 0; at < bytes.length; at += SECTOR_BYTES) {
    const length = Math.min(SECTOR_BYTES, bytes.length - at)
    if (bytes[at] === 0 && ZEROS.compare(bytes, at, at + length, 0, length) === 0) return at
  }
  return bytes.length
}
