import { isVoter, membersOf, NOBODY, type NodeId, type Status } from '../../../raft/index.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { numberOf } from '../../platform/member-id.js'
import { nodeSelector } from '../../platform/tls/certificate-names.js'
import type { PeerDirectory } from '../transport/index.js'

/** The addresses of a node, each as 'host:port'. */
export interface Addresses {
  readonly peer: string
  readonly client: string
}

export interface ClusterMember extends Addresses {
  readonly id: NodeId
  readonly isVoter: boolean
}

export interface DirectorySources {
  readonly status: Status
  readonly machine: ReadonlyMachine
}

const UNKNOWN: Addresses = { peer: '', client: '' }

/**
 * Joins Raft's list of members with their addresses from the state machine. Until a member's address is
 * registered there, the one known at startup is used. It comes from the node's contacts, the configuration
 * file, or the possibly uncommitted end of the log.
 */
export class Directory {
  readonly #self: NodeId
  readonly #first: ReadonlyMap<NodeId, Addresses>
  readonly #sources: DirectorySources
  #seen: readonly unknown[] = []
  #peers: ReadonlySet<NodeId> = new Set()
  #revoked: ReadonlySet<string> = new Set()

  /** `first` lists the addresses known at startup. If a member appears twice, the last entry wins. */
  constructor(
    self: NodeId,
    first: readonly (Addresses & { readonly id: NodeId })[],
    sources: DirectorySources,
  ) {
    this.#self = self
    this.#first = new Map(first.map(({ id, peer, client }) => [id, { peer, client }]))
    this.#sources = sources
  }

  /** True if this node believes that it is a member, which may be outdated after its removal. */
  get isMember(): boolean {
    return this.#peers.has(this.#self)
  }

  /**
   * The revocation selectors in force, as of the last `refresh`. A selector for a member's node number is
   * left out.
   */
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
    // Removed nodes stay peers until the change is committed, because the commit may need them, and the
    // change may be undone.
    const before = status.configCommitted ? [] : this.#peers
    this.#peers = new Set([...before, ...membersOf(status.config)])
    const revoked = new Set(revocations.all.map(({ selector }) => selector))
    for (const peer of this.#peers) revoked.delete(nodeSelector(numberOf(peer)))
    this.#revoked = revoked
    return true
  }

  /** Returns the members, ordered by id. An unknown address is ''. */
  members(): ClusterMember[] {
    const { config } = this.#sources.status
    const ids = membersOf(config).sort((a, b) => a - b)
    return ids.map((id) => ({ id, ...this.addressesOf(id), isVoter: isVoter(config, id) }))
  }

  addressesOf(id: NodeId): Addresses {
    const { peer, client } = this.#sources.machine.members.get(id) ?? this.#first.get(id) ?? UNKNOWN
    return { peer, client }
  }

  /**
   * The peer address of each node to exchange messages with, as of the last `refresh`; '' if it is not known.
   */
  peers(): ReadonlyMap<NodeId, string> {
    return new Map([...this.#peers].map((id) => [id, this.addressesOf(id).peer]))
  }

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

/** Uses a plain loop for speed, because this runs after every entry. */
function areSame(now: readonly unknown[], seen: readonly unknown[]): boolean {
  for (let k = 0; k < now.length; k++) if (now[k] !== seen[k]) return false
  return true
}
