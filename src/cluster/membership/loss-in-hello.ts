import { NOBODY, type NodeId, type Status } from '../../../raft/index.js'
import { memberName } from '../../platform/member-id.js'
import type { FenceReport } from '../../replica/ports/identity-store.js'
import type { Hello } from '../transport/index.js'
import { isFromBackup } from './restored-founding-id.js'

export interface OwnView extends Pick<Status, 'config' | 'configIndex'> {
  readonly self: NodeId
  readonly disk: number
  /** The founding id, or 0 if it is not known. */
  readonly foundingId: number
  /**
   * Nonzero only if this node was restored from a backup and has not seen its cluster founded: see
   * `Founding`.
   */
  readonly awaitedAfter?: number
}

/**
 * Returns the loss of this node's data that a peer's hello reveals, if any. A node usually learns of a loss
 * when peers refuse its connections, but it opens none while it waits to join or believes that it is the only
 * member.
 *
 * If the founding ids differ, a loss is reported only if this node is a sole voter, as after a mistaken
 * `init`. Between larger clusters, an operator must decide.
 */
export function lossInHello(hello: Hello, own: OwnView): Omit<FenceReport, 'node'> | undefined {
  if (hello.foundingId === 0) return undefined
  const { self, disk, foundingId, awaitedAfter = 0, config, configIndex } = own
  const sender = `node ${memberName(hello.from)}`
  if (foundingId === 0 && awaitedAfter !== 0 && !isFromBackup(hello.foundingId, { awaitedAfter })) {
    const reason = `this node was restored from a backup, but ${sender} is of a living cluster of the same name that does not come from that backup`
    return { fenceReason: 'other_disk', reason }
  }
  const voters = [...config.voters, ...config.outgoing]
  const isAlone = voters.length === 1 && voters[0] === self
  const isSameFounding = hello.foundingId === foundingId
  if (!isSameFounding && foundingId !== 0 && !isAlone) return undefined
  const fenceReason = isSameFounding ? 'earlier_copy' : 'other_disk'
  if (hello.to > self)
    return { fenceReason, reason: `${sender} knows this node as member ${memberName(hello.to)}` }
  if (!isAlone || hello.to !== self) return undefined
  if (!isSameFounding) {
    const reason = `${sender} knows this node on another disk, in a cluster of the same name with the founding id ${hello.foundingId}`
    return hello.knownDisk === 0 || hello.knownDisk === disk ? undefined : { fenceReason, reason }
  }
  // Require another leader too, because this node may have sent the newer configuration itself, and crashed
  // before writing it.
  const hasOtherLeader = hello.leader !== NOBODY && hello.leader !== self
  if (!hasOtherLeader || hello.configIndex <= configIndex) return undefined
  const reason = `${sender} follows node ${memberName(hello.leader)}, and this disk is from a time when this node was the only voter`
  return { fenceReason, reason }
}
