/**
 * Salvage is the last resort for a damaged disk that no peer can repair. The intact part becomes a new
 * cluster, as a backup would.
 */
import { membersOf, NOBODY } from '../../../raft/index.js'
import { DataError } from '../../platform/data-error.js'
import { makeDirectory } from '../../storage/files/directory.js'
import {
  contactsIn,
  RecoverableDisk,
  reseedNodeDisk,
  restoreNodeDisk,
} from '../../storage/node-disk/index.js'
import { type Seeded, seedSuccessor } from './backup/restore.js'
import { restoreLog } from './from-peers/restoration.js'
import { assertOwner, type DiskOwner } from './from-peers/restore-disk.js'
import { type ReplayedDisk, verifyDisk } from './verify-disk.js'

class SalvageError extends DataError {
  override readonly name = 'SalvageError'

  constructor(directory: string, reason: string) {
    super(`${directory} was not salvaged: ${reason}`)
  }
}

/**
 * Calls `use` with the newest state that the disk can reach without a gap in the log. The directory is locked
 * meanwhile. Rejects with a `DataError`.
 */
export async function withIntactPart<T>(
  node: DiskOwner,
  use: (intact: ReplayedDisk) => Promise<T>,
): Promise<T> {
  const recoverable = await RecoverableDisk.open(node.data)
  try {
    await copyIntactPart(node, recoverable)
    let result!: T
    const finding = await verifyDisk(recoverable.scratch, async (intact) => {
      result = await use(intact)
    })
    if (finding.kind === 'sound') return result
    throw new SalvageError(node.data, finding.kind === 'damaged' ? finding.fault : finding.reason)
  } finally {
    await recoverable.close()
  }
}

/** Replaces the disk of the only node of a cluster. Rejects with a `DataError` or a `ClockBehindError`. */
export function salvageInPlace(
  node: DiskOwner,
  wallMs: () => number,
): Promise<Seeded & { readonly index: number }> {
  const { data: directory, clusterId, id: nodeId } = node
  return withIntactPart(node, async ({ machine, last }) => {
    // Contacts are checked too, because the entry that added another member may be among the lost ones.
    if (membersOf(last.config).length !== 1 || (await contactsIn(directory)).length > 0)
      throw new SalvageError(
        directory,
        'its cluster has other nodes. Start all of them, so that they repair it; if they cannot, add --backup FILE, and restore every node from that file',
      )
    const target = { clusterId, nodeId, voters: [nodeId], directory, wallMs }
    return {
      index: last.index,
      ...(await seedSuccessor(machine.restoredCluster(0), last, target, reseedNodeDisk)),
    }
  })
}

async function copyIntactPart(node: DiskOwner, recoverable: RecoverableDisk): Promise<void> {
  const { log, scratch } = recoverable
  const identity = log.identity ?? { clusterId: node.clusterId, nodeId: node.id, disk: 1 }
  assertOwner(identity, node)
  const checkpoint = await recoverable.openCheckpoint()
  try {
    const start = checkpoint?.start ?? log.firstStart
    const last = start && log.furthestFrom(start)
    if (start === undefined || !last?.index)
      throw new SalvageError(
        node.data,
        'neither a checkpoint nor the beginning of the log is intact. Run "lockkeeper restore" with a backup; without one, see "All is lost" in docs/operate/disasters.md',
      )
    const end = { hardState: { term: last.term, vote: NOBODY }, last }
    await makeDirectory(scratch)
    await restoreNodeDisk(scratch, {
      identity,
      ...(await restoreLog(end, [{ start, checkpoint }], [recoverable])),
    })
  } finally {
    await checkpoint?.close()
  }
}
