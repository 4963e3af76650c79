import { isVoter, membersOf, NOBODY, type NodeId, type Status } from '../../../raft/index.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { numberOf } from '../../platform/member-id.js'
import { nodeSelector } from '../../platform/tls/certificate-names.js'
import type { PeerDirectory } from '../transport/index.js'

/** 'host:port' each. */
export interface Addresses {
  /** The other nodes connect to this address. */
  readonly peer: string
  readonly client: string
}

export interface ClusterMember extends Addresses {
  readonly id: NodeId
  /** Otherwise it is a learner, which receives the log and has no vote. */
  readonly isVoter: boolean
}

export interface DirectorySources {
  readonly status: Status
  readonly machine: ReadonlyMachine
}

const UNKNOWN: Addresses = { peer: '', client: '' }

/**
 * The members with their addresses. Raft has the members, the machine their addresses. Until an address is registered there, the one
 * that was known at the start is used: from the node's contacts, the configuration file, or the end of the log, which may not be
 * committed.
 */
export class Directory {
  readonly #self: NodeId
  readonly #first: ReadonlyMap<NodeId, Addresses>
  readonly #sources: DirectorySources
  #seen: readonly unknown[] = []
  #peers: ReadonlySet<NodeId> = new Set()
  #revoked: ReadonlySet<string> = new Set()

  /** `first`: the addresses known at the start. Of several for one member, the last counts. */
  constructor(
    self: NodeId,
    first: readonly (Addresses & { readonly id: NodeId })[],
    sources: DirectorySources,
  ) {
    this.#self = self
    this.#first = new Map(first.map(({ id, peer, client }) => [id, { peer, client }]))
    this.#sources = sources
  }

  /** Whether this node is a member, as far as it knows: a removed node is the last to learn of it. */
  get isMember(): boolean {
    return this.#peers.has(this.#self)
  }

  /** The selectors of the certificates to refuse, as of the last `refresh`. The selector of a node has no effect while it is a member. */
  get revoked(): ReadonlySet<string> {
    return this.#revoked
  }

  /** Returns whether anything has changed since the last call. */
  refresh(): boolean {
    const { machine, status } = this.#sources
    const { members, disks, revocations, level } = machine
    const { configIndex, configCommitted } = status
    const { id } = machine.founding
    const now = [
      machine,
      members.revision,
      disks.revision,
      revocations.revision,
      level,
      id,
      configIndex,
      configCommitted,
    ]
    if (areSame(now, this.#seen)) return false
    this.#seen = now
    // Until a change is committed, the nodes that it removes are still needed: for its majorities, and if it is undone.
    const before = status.configCommitted ? [] : this.#peers
    this.#peers = new Set([...before, ...membersOf(status.config)])
    const revoked = new Set(revocations.all.map(({ selector }) => selector))
    for (const peer of this.#peers) revoked.delete(nodeSelector(numberOf(peer)))
    this.#revoked = revoked
    return true
  }

  /** Ordered by id. An unknown address is ''. */
  members(): ClusterMember[] {
    const { config } = this.#sources.status
    const ids = membersOf(config).sort((a, b) => a - b)
    return ids.map((id) => ({ id, ...this.addressesOf(id), isVoter: isVoter(config, id) }))
  }

  addressesOf(id: NodeId): Addresses {
    const { peer, client } = this.#sources.machine.members.get(id) ?? this.#first.get(id) ?? UNKNOWN
    return { peer, client }
  }

  /** The peer address of each node to exchange messages with, as of the last `refresh`; '' if it is not known. */
  peers(): ReadonlyMap<NodeId, string> {
    return new Map([...this.#peers].map((id) => [id, this.addressesOf(id).peer]))
  }

  /** The part of the peer directory that comes from Raft and the machine. */
  forPeers(): Omit<PeerDirectory, 'disks' | 'durableIndexes' | 'foundingId'> {
    const { machine, status } = this.#sources
    return {
      addresses: this.peers(),
      configIndex: status.configIndex,
      commitIndex: status.commitIndex,
      isLed: status.leader !== NOBODY,
      leader: status.leader,
      level: machine.level,
      revoked: this.#revoked,
    }
  }
}

/** This runs after every entry, so it calls no function for each figure. */
function areSame(now: readonly unknown[], seen: readonly unknown[]): boolean {
  for (let k = 0; k < now.length; k++) if (now[k] !== seen[k]) return false
  return true
}
