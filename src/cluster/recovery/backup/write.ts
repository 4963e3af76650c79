import { createHash } from 'node:crypto'
import type { SnapshotSource } from '../../../replica/ports/snapshot.js'
import { type BackupHeader, DIGEST, FORMAT, LENGTH_BYTES, MAGIC } from './format.js'

/**
 * Yields the backup file in parts of at most 256 KiB, unless a single record is larger. Errors of `source`
 * propagate.
 */
export async function* backupFile(header: BackupHeader, source: SnapshotSource): AsyncGenerator<Buffer> {
  const digest = createHash(DIGEST)
  const hashed = (part: Buffer): Buffer => {
    digest.update(part)
    return part
  }
  yield hashed(
    Buffer.concat([Buffer.from(MAGIC), number(FORMAT), framed(Buffer.from(JSON.stringify(header)))]),
  )
  for (let sequence = 0; ; sequence++) {
    const { data, isLast } = await source.chunk(sequence)
    yield hashed(framed(data))
    if (isLast) break
  }
  yield digest.digest()
}

function framed(data: Uint8Array): Buffer {
  return Buffer.concat([number(data.length), data])
}

function number(value: number): Buffer {
  const bytes = Buffer.alloc(LENGTH_BYTES)
  bytes.writeUInt32BE(value)
  return bytes
}
