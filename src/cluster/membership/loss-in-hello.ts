import { NOBODY, type NodeId, type Status } from '../../../raft/index.js'
import { memberName } from '../../platform/member-id.js'
import type { FenceReport } from '../../replica/ports/identity-store.js'
import type { Hello } from '../transport/index.js'
import { isFromBackup } from './restored-founding-id.js'

/** What a node knows of itself. */
export interface OwnView extends Pick<Status, 'config' | 'configIndex'> {
  readonly self: NodeId
  readonly disk: number
  /** 0 if it is not known. */
  readonly foundingId: number
  /** See `Founding`. It is 0 or absent unless this node was restored, and its cluster is not founded as far as it knows. */
  readonly awaitedAfter?: number
}

/**
 * The loss of this node's data that a hello shows; undefined if it shows none. A node usually learns of a loss when its peers
 * refuse it. But it connects to nobody while it waits to join, or believes that it is the only member.
 *
 * Between two foundings, only a sole voter gives way: it needs nobody's consent to found a cluster, so one mistaken `init` is enough
 * for that. Which of two majorities has the right state is for an operator to decide.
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
  // A newer configuration alone proves nothing: this node may have sent it, and crashed before it was on its own disk.
  const hasOtherLeader = hello.leader !== NOBODY && hello.leader !== self
  if (!hasOtherLeader || hello.configIndex <= configIndex) return undefined
  const reason = `${sender} follows node ${memberName(hello.leader)}, and this disk is from a time when this node was the only voter`
  return { fenceReason, reason }
}
