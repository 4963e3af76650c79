import type { LogIndex, NodeId } from '../../../raft/index.js'
import { incarnationOf, memberName, numberOf } from '../../platform/member-id.js'
import { parseAddress } from '../../platform/net/address.js'
import type { FenceReason } from '../../replica/ports/identity-store.js'
import { decode, pack, unpack } from './frame.js'
import { FrameError } from './frame-error.js'
import { type Hello, readHello, writeHello } from './generated.js'
import { HELLO_BYTES_MAX } from './limits.js'

export type { Hello }

/** Raise this when the previous version can no longer decode a frame. */
const PROTOCOL_VERSION = 1

const UNSAID = { client: '', knownDisk: 0, leader: 0, isFencedOff: false }

export function encodeHello(
  hello: Omit<Hello, 'version' | 'purpose' | keyof typeof UNSAID> & Partial<typeof UNSAID>,
  purpose: Hello['purpose'] = 'replication',
): Buffer {
  return pack(writeHello({ ...UNSAID, ...hello, version: PROTOCOL_VERSION, purpose }))
}

export function encodeWelcome(): Buffer {
  return pack([PROTOCOL_VERSION])
}

/** Throws a `FrameError`. Ignores further fields, which a later version may send. */
export function decodeHello(frame: Uint8Array): Hello {
  if (frame.length > HELLO_BYTES_MAX) throw new FrameError(`a hello of ${frame.length} bytes`)
  const hello = decode('hello', unpack(frame), readHello)
  if ([hello.address, hello.client].some((address) => address !== '' && parseAddress(address) === undefined))
    throw new FrameError('the address is not host:port')
  return hello
}

/** The members of the cluster, as one node knows them. */
export interface PeerDirectory {
  /** The 'host:port' of each member, or '' if it is not known. */
  readonly addresses: ReadonlyMap<NodeId, string>
  /** The index of the log entry with this configuration. A greater one is newer. */
  readonly configIndex: LogIndex
  /** The commit index. A configuration beyond it may yet be replaced by one with a lower index. */
  readonly commitIndex?: LogIndex
  /** True if this node leads or has a leader, and so learns of new members. */
  readonly isLed: boolean
  readonly leader?: NodeId
  /** The current disk id of each member, where it is known. */
  readonly disks: Pick<ReadonlyMap<NodeId, number>, 'get'>
  /** The highest index up to which each member has reported having the committed log on disk. */
  readonly durableIndexes: ReadonlyMap<NodeId, LogIndex>
  readonly revoked?: ReadonlySet<string>
  readonly level: number
  /** The founding id of the cluster; 0 if it is not known yet. */
  readonly foundingId: number
}

export const EMPTY_PEER_DIRECTORY: PeerDirectory = {
  addresses: new Map(),
  configIndex: 0,
  isLed: false,
  disks: new Map(),
  durableIndexes: new Map(),
  level: 1,
  foundingId: 0,
}

export function knownTo(
  { configIndex, foundingId, leader = 0, disks }: PeerDirectory,
  peer: NodeId,
): Pick<Hello, 'configIndex' | 'foundingId' | 'leader' | 'knownDisk'> {
  return { configIndex, foundingId, leader, knownDisk: disks.get(peer) ?? 0 }
}

export interface Receiver {
  readonly clusterId: string
  readonly self: NodeId
  readonly peerDirectory: PeerDirectory
}

export interface HelloRefusal {
  /** The reason for the refusal, and what to do about it. */
  readonly reason: string
  /** Set if the sender has lost acknowledged data, and must not continue as the same member. */
  readonly fenceReason: FenceReason | undefined
}

/**
 * Returns why the sender of this hello is refused, or undefined if it is accepted.
 *
 * An unknown sender may be accepted, because this node may be joining or may have missed a membership change.
 * A member that follows another leader refuses it, because the sender may belong to another cluster of the
 * same name.
 *
 * A sender with another founding id is always refused, because its terms, indexes and disk ids are not
 * comparable.
 */
export function refusal(hello: Hello, receiver: Receiver): HelloRefusal | undefined {
  const { clusterId, self, peerDirectory } = receiver
  const mismatch = identityMismatch(hello, clusterId, self)
  if (mismatch !== undefined) return refused(mismatch)
  const [from, to, own] = [hello.from, hello.to, self].map(memberName)
  if (hello.from === self) return refused(sameNode(self))
  const { addresses, level, foundingId } = peerDirectory
  if (hello.foundingId !== 0 && foundingId !== 0 && hello.foundingId !== foundingId) {
    return refused(
      `node ${from} belongs to another cluster with the name '${clusterId}': its founding id is ${hello.foundingId}, and that of node ${own} is ${foundingId}. One of the two was created or restored without the other. Keep the nodes with the state that you need, and start the others with an empty data directory`,
    )
  }
  // The disk is checked first, because a sender with an emptied disk could fail the later checks for that
  // reason alone.
  const loss = lostDisk(hello, peerDirectory)
  if (loss !== undefined) return loss
  if (hello.to !== self)
    return refused(`you look for member ${to}, and that node is now member ${own}: the leader will tell you`)
  if (hello.level < level) {
    return refused(
      `the cluster is on feature level ${level}, and the version of node ${from} knows level ${hello.level}: upgrade it`,
    )
  }
  if (addresses.has(hello.from) || !addresses.has(self) || mayBeAhead(hello, receiver)) return undefined
  if (incarnationOf(hello.from) > 0)
    return refused(
      `node ${from} is not a member as far as node ${own} knows: it rejoins by itself, unless it was removed`,
    )
  return refused(
    `node ${from} is not a member as far as node ${own} knows: stop it if it was removed; if it is new, add it with "lockkeeper members add"; otherwise use the same list of nodes everywhere`,
  )
}

/** True if the sender may know a newer configuration, and this node has no other leader to learn it from. */
export function mayBeAhead(hello: Hello, { self, peerDirectory }: Receiver): boolean {
  const { addresses, configIndex, commitIndex = configIndex, isLed, leader } = peerDirectory
  const hasOtherLeader = isLed && leader !== hello.from && addresses.has(self)
  return !hasOtherLeader && hello.configIndex > Math.min(configIndex, commitIndex)
}

/**
 * Refuses a member whose log ends before the index that it had reported as durable (fault 26). Its disk is an
 * earlier copy, or another disk if the id differs from the known one. Call this only when a hello arrives,
 * because later reports may exceed that hello's `lastIndex`.
 */
export function rollback(
  { from, disk, lastIndex }: Hello,
  { disks, durableIndexes }: PeerDirectory,
): HelloRefusal | undefined {
  const reported = durableIndexes.get(from) ?? 0
  if (lastIndex >= reported) return undefined
  const reason = `node ${memberName(from)} had entry ${reported} on disk, and its log now ends with entry ${lastIndex}: its disk is an earlier copy, or empty; what it acknowledged since is lost, and it can't continue as the same member`
  const known = disks.get(from)
  return { reason, fenceReason: known !== undefined && known !== disk ? 'other_disk' : 'earlier_copy' }
}

/**
 * Returns why the sender may not read the intact parts of this node's disk, or undefined if it may. Nodes are
 * compared by number, because the sender may not know its incarnation. A node without a leader accepts
 * unknown senders, whose addition it may have missed.
 */
export function recoveryRefusal(
  hello: Hello,
  { clusterId, self, peerDirectory }: Receiver,
): HelloRefusal | undefined {
  const mismatch = identityMismatch(hello, clusterId, self)
  if (mismatch !== undefined) return refused(mismatch)
  const from = numberOf(hello.from)
  if (from === numberOf(self)) return refused(sameNode(self))
  const { addresses, isLed } = peerDirectory
  if (!isLed || [...addresses.keys()].some((id) => numberOf(id) === from)) return undefined
  return refused(
    `node ${from} is not a member as far as node ${numberOf(self)} knows: stop it if it was removed`,
  )
}

/**
 * True if the hello comes from another node with this cluster name, and is addressed to any incarnation of
 * this node.
 */
export function isMeantFor(hello: Hello, { clusterId, self }: Pick<Receiver, 'clusterId' | 'self'>): boolean {
  return identityMismatch(hello, clusterId, self) === undefined && numberOf(hello.from) !== numberOf(self)
}

function identityMismatch({ version, clusterId, to }: Hello, own: string, self: NodeId): string | undefined {
  const node = `node ${numberOf(self)}`
  if (version !== PROTOCOL_VERSION)
    return `you use peer protocol ${version}, and ${node} uses ${PROTOCOL_VERSION}: run versions that are compatible`
  if (clusterId !== own)
    return `you are of cluster '${clusterId}', and ${node} is of cluster '${own}': check cluster.id and the peer addresses`
  if (numberOf(to) !== numberOf(self))
    return `you look for node ${numberOf(to)}, and this is ${node}: check the peer addresses`
  return undefined
}

function sameNode(self: NodeId): string {
  return `both ends are node ${numberOf(self)}: give each node a number of its own`
}

function refused(reason: string): HelloRefusal {
  return { reason, fenceReason: undefined }
}

/**
 * Refuses a sender whose disk is not the known one (fault 17), or that runs on a copy from before its node
 * rejoined (fault 26). Such a copy is told `earlier_copy`. It would ignore `other_disk`, because its own log
 * confirms its disk id.
 */
function lostDisk(
  { from, disk, lastIndex }: Hello,
  { addresses, disks }: PeerDirectory,
): HelloRefusal | undefined {
  const later = [...addresses.keys()].find((id) => numberOf(id) === numberOf(from) && id > from)
  if (later !== undefined && lastIndex > 0) {
    const reason = `node ${memberName(from)} has rejoined as ${memberName(later)}, and this disk is a copy from before that: it can't continue as either member`
    return { reason, fenceReason: 'earlier_copy' }
  }
  const known = disks.get(from)
  if (known === undefined ? later === undefined : known === disk) return undefined
  const reason = `node ${memberName(from)} was on another disk before, so it can't continue as the same member`
  return { reason, fenceReason: 'other_disk' }
}
