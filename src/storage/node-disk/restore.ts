import type { Entry, HardState, LogStart } from '../../../raft/index.js'
import type { SnapshotSource } from '../../replica/ports/snapshot.js'
import type { DiskIdentity } from '../log/index.js'
import { type LevelNodeDisk, openNodeDisk } from './level-node-disk.js'
import { replaceNodeDisk } from './replace.js'

const WRITE_BYTES = 1024 * 1024

export interface DiskContent {
  readonly identity: DiskIdentity
  readonly hardState: HardState
  readonly start: LogStart
  /** The checkpoint at `start`; undefined if the log begins with entry 1. */
  readonly checkpoint: SnapshotSource | undefined
  /** The entries after `start`. */
  readonly entries: readonly Entry[]
}

/**
 * Rebuilds the disk in `directory` from this content, as the same disk of the same member. Rejects like
 * `replaceNodeDisk`, or with the error of a checkpoint chunk.
 */
export async function restoreNodeDisk(directory: string, content: DiskContent): Promise<void> {
  await replaceNodeDisk(directory, async (unfinished) => {
    await withDisk(unfinished, content, (disk) => write(disk, content))
    // Verify the new disk by loading it.
    await withDisk(unfinished, content, async (disk) => void (await disk.load(() => {})))
  })
}

export async function withDisk(
  directory: string,
  { identity }: Pick<DiskContent, 'identity'>,
  work: (disk: LevelNodeDisk) => Promise<void>,
): Promise<void> {
  const disk = await openNodeDisk(directory, identity)
  try {
    await work(disk)
  } finally {
    await disk.close()
  }
}

async function write(disk: LevelNodeDisk, content: DiskContent): Promise<void> {
  const { hardState, start, checkpoint, entries } = content
  await disk.load(() => {})
  // The hard state comes first, because no entry may be ahead of the current term.
  await disk.log.write({ id: 0, hardState, truncateFrom: undefined, entries: [] })
  if (checkpoint === undefined) await disk.log.compact(start)
  else await install(disk, checkpoint)
  for (const part of parts(entries))
    await disk.log.write({ id: 0, hardState: undefined, truncateFrom: undefined, entries: part })
}

async function install(disk: LevelNodeDisk, checkpoint: SnapshotSource): Promise<void> {
  const staging = await disk.records.openStaging(checkpoint.start)
  while (staging.next !== undefined) await staging.put((await checkpoint.chunk(staging.next)).data)
  await staging.complete()
  await staging.load(() => {})
  await disk.install(staging)
}

function* parts(entries: readonly Entry[]): Generator<readonly Entry[]> {
  let [from, bytes] = [0, 0]
  for (const [k, { payload }] of entries.entries()) {
    bytes += payload.length
    if (bytes < WRITE_BYTES) continue
    yield entries.slice(from, k + 1)
    from = k + 1
    bytes = 0
  }
  yield entries.slice(from)
}
