import {
  type Configuration,
  type Entry,
  isJoint,
  isVoter,
  type LogIndex,
  membersOf,
  NO_MEMBERS,
  NOBODY,
  type NodeId,
  type Status,
} from '../../../raft/index.js'
import type { Hello } from '../../../src/cluster/transport/hello.js'
import type { MemoryDisk } from '../../../src/testing/simulated/memory-disk.js'
import { isOn } from './quorum-checks.js'

/** The content of a disk at one moment. */
export type DiskCopy = Pick<MemoryDisk, 'hardState' | 'start' | 'entries' | 'checkpoint' | 'facts'>

/** A machine continues with less on its disk than it had. */
export interface DiskLoss {
  readonly how: 'emptied' | 'rolled back'
  /** What the disk had before. */
  readonly before: DiskCopy
  /** The peers that know that it had more. A node that loses its own disk is removed. */
  readonly knownBy: Set<NodeId>
  /** If it was rolled back: the last entry that it is known to have had. */
  readonly knownIndex: LogIndex
  /** The node has received a report of the loss, and has saved it. */
  isReported: boolean
}

export function copyOf({ hardState, start, entries, checkpoint, facts }: DiskCopy): DiskCopy {
  return { hardState, start, entries: [...entries], checkpoint, facts }
}

export function emptyDisk(disk: number): DiskCopy {
  const facts = { disk, fenceReports: [], wasMember: false, peerDisks: [], foundingId: 0 }
  return { hardState: { term: 0, vote: NOBODY }, start: undefined, entries: [], checkpoint: undefined, facts }
}

export function endOf({ start, entries }: DiskCopy): LogIndex {
  return (start?.index ?? 0) + entries.length
}

/** Whether this disk identifies the disk of a member: by an earlier connection, or by the entry that registered it. */
export function knows(disk: DiskCopy, member: NodeId, registration: Entry | undefined): boolean {
  const isMet = disk.facts.peerDisks.some((each) => each.member === member)
  return isMet || (registration !== undefined && isOn(disk, registration))
}

/** Whether a peer accepts a member that it must refuse. Nodes that are no longer members may talk to each other. */
export function isWronglyAccepted(
  { how, knownIndex }: DiskLoss,
  { from, lastIndex = 0 }: Hello,
  peer: NodeId,
  config: Configuration = NO_MEMBERS,
): boolean {
  const isLess = how === 'emptied' || lastIndex < knownIndex
  const members = membersOf(config)
  return isLess && members.includes(peer) && members.includes(from)
}

/** All other members, if they are a majority without this voter; undefined if its disk must not be lost now. */
export function otherMembers(
  id: NodeId,
  leader: Status | undefined,
  isGone: (id: NodeId) => boolean,
): NodeId[] | undefined {
  if (!leader?.configCommitted || isJoint(leader.config) || !isVoter(leader.config, id)) return undefined
  const isExpendable = leader.config.voters.length >= 3 && !membersOf(leader.config).some(isGone)
  return isExpendable ? membersOf(leader.config).filter((member) => member !== id) : undefined
}
