import { version } from '../../platform/version.js'
import { encodeChange } from '../../replica/record-codec.js'
import { backupFile } from './backup/write.js'
import type { ReplayedDisk } from './verify-disk.js'

/**
 * Yields a backup of a stopped node, for a cluster that has lost its majority. It includes the possibly
 * uncommitted end of the log, and lacks entries that only other nodes had. P2 still holds, because a restored
 * cluster takes its tokens from the clock.
 */
export async function* diskBackup({
  verified,
  machine,
  records,
  last,
}: ReplayedDisk): AsyncGenerator<Buffer> {
  const draft = records.begin(last)
  draft.put(
    [machine.beginCheckpoint(), ...machine.dirtyRecords.take(Number.POSITIVE_INFINITY)].map(encodeChange),
  )
  await draft.write()
  const source = await records.openSnapshot()
  try {
    const { clusterId, nextToken } = verified
    const { index, term } = last
    const takenAt = new Date().toISOString()
    yield* backupFile({ clusterId, index, term, nextToken, at: machine.at, takenAt, version }, source)
  } finally {
    await source.close()
  }
}
