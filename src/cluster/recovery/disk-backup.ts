import { version } from '../../platform/version.js'
import { encodeChange } from '../../replica/record-codec.js'
import { backupFile } from './backup/write.js'
import type { ReplayedDisk } from './verify-disk.js'

/**
 * Yields a backup file of everything that a stopped node has, for a cluster that has lost its majority. It includes the end of the log,
 * which may or may not be committed, and lacks what only other nodes had. P2 holds anyway: the tokens of a restored cluster come from
 * the clock, not from the counter in the file.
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
