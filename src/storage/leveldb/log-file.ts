import { crc32c, unmasked } from './crc32c.js'

/**
 * LevelDB's logs and manifests are blocks of fragments, each with a checksum (32 bits), a length (16 bits), a
 * type and a payload. A record consists of one or more consecutive fragments. See doc/log_format.md in
 * LevelDB.
 */
const BLOCK_BYTES = 32 * 1024
const HEADER_BYTES = 7
const TYPE = { full: 1, first: 2, middle: 3, last: 4 } as const

/** Stands for data that can't be read: altered bytes, or a record that was never finished. */
export const GAP = undefined

/**
 * Yields the records of a log in order. After a gap, reading continues at the fragment that the damaged
 * header points to, or else at the next block. It never searches for bytes that look like a fragment, because
 * a client may have sent such bytes.
 */
export function* recordsIn(log: Buffer): Generator<Buffer | typeof GAP> {
  let parts: Buffer[] | undefined
  for (let at = 0; at < log.length;) {
    const rest = BLOCK_BYTES - (at % BLOCK_BYTES)
    if (rest < HEADER_BYTES) {
      at += rest
      continue
    }
    const end = endOf(log, at)
    if (!isIntact(log, at, end)) {
      yield GAP
      parts = undefined
      const isNextIntact = end % BLOCK_BYTES === 0 || isIntact(log, end, endOf(log, end))
      at = end <= at + rest && isNextIntact ? end : at + rest
      continue
    }
    const type = log[at + 6]
    if (type === TYPE.full || type === TYPE.first) {
      if (parts !== undefined) yield GAP
      parts = []
    }
    parts?.push(log.subarray(at + HEADER_BYTES, end))
    if (type === TYPE.full || type === TYPE.last) {
      if (parts !== undefined) yield Buffer.concat(parts)
      parts = undefined
    }
    at = end
  }
  if (parts !== undefined) yield GAP
}

/** Where the fragment at `at` ends according to its header; infinity if there is no header. */
function endOf(log: Buffer, at: number): number {
  if (at + HEADER_BYTES > log.length) return Number.POSITIVE_INFINITY
  return at + HEADER_BYTES + log.readUInt16LE(at + 4)
}

function isIntact(log: Buffer, at: number, end: number): boolean {
  if (end > log.length || end > at + BLOCK_BYTES - (at % BLOCK_BYTES)) return false
  const type = log[at + 6]!
  const isKnown = type >= TYPE.full && type <= TYPE.last
  return isKnown && crc32c(log.subarray(at + 6, end)) === unmasked(log.readUInt32LE(at))
}
