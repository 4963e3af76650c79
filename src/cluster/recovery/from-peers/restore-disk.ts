import type { NodeConfig } from '../../../platform/config/config.js'
import { memberName, numberOf } from '../../../platform/member-id.js'
import type { IntactParts } from '../../../replica/ports/node-disk.js'
import { ForeignDataError } from '../../../storage/files/errors.js'
import type { Identity } from '../../../storage/log/index.js'
import { type RecoverableDisk, restoreNodeDisk } from '../../../storage/node-disk/index.js'
import { type RecoveryBase, type RestoredLog, restoreLog, UnrestorableError } from './restoration.js'

export type DiskOwner = Pick<NodeConfig, 'data' | 'clusterId' | 'id'>

/**
 * Restores a damaged disk from its intact parts and from `peers`. On failure it changes nothing, and rejects
 * with a `ForeignDataError`, an error of a peer, or an `UnrestorableError` if the disk's content is
 * uncertain.
 */
export async function restoreDisk(
  node: DiskOwner,
  recoverable: RecoverableDisk,
  peers: readonly IntactParts[],
): Promise<RestoredLog> {
  const { identity, end, firstStart } = recoverable.log
  if (identity === undefined) throw new UnrestorableError('the member id on this disk is damaged')
  assertOwner(identity, node)
  if (end === undefined) {
    throw new UnrestorableError(
      'the last write of this node is lost, which may have been a vote, or entries that no other node has',
    )
  }
  const sources = [recoverable, ...peers]
  const bases: RecoveryBase[] = firstStart === undefined ? [] : [{ start: firstStart, checkpoint: undefined }]
  try {
    for (const source of sources) {
      const checkpoint = await source.openCheckpoint()
      if (checkpoint !== undefined) bases.push({ start: checkpoint.start, checkpoint })
    }
    const restored = await restoreLog(end, bases, sources)
    await restoreNodeDisk(node.data, { identity, ...restored })
    return restored
  } finally {
    for (const { checkpoint } of bases) await checkpoint?.close()
  }
}

export function assertOwner(identity: Identity, { data, clusterId, id }: DiskOwner): void {
  if (identity.clusterId === clusterId && numberOf(identity.nodeId) === id) return
  const owner = `node ${memberName(identity.nodeId)} of cluster '${identity.clusterId}'`
  throw new ForeignDataError(data, owner, `node ${id} of cluster '${clusterId}'`)
}
