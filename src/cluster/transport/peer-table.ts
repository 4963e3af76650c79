import type { NodeId } from '../../../raft/index.js'
import type { Clock, Timer } from '../../platform/clock.js'
import { numberOf } from '../../platform/member-id.js'
import {
  EMPTY_PEER_DIRECTORY,
  type Hello,
  type HelloRefusal,
  type PeerDirectory,
  type Receiver,
  refusal,
} from './hello.js'
import { CLOSE_NOTICE_MS, INBOUND_PEERS_MAX } from './limits.js'
import { removalProblem } from './peer-certificate.js'

/** The connection that a node opens to one peer, and reopens until it is stopped. */
export interface OutboundLink {
  readonly connected: boolean
  /** Takes this as the address of the peer, if that needs no new connection. Returns whether it has. */
  adopt(address: string): boolean
  /** The peer is known to run: connects now, and not when the backoff ends. */
  dialNow(): void
  stop(): void
}

export interface PeerTableOptions {
  readonly self: NodeId
  readonly clusterId: string
  readonly clock: Clock
  /** Closes the connection that this peer has opened. */
  readonly disconnect: (peer: NodeId, refused: HelloRefusal) => void
}

/**
 * Which peers a node is connected to, for the real transport and the simulated one. It has a link to every member. If it has accepted a peer that
 * is not a member as far as it knows, it has a link to the address in the peer's hello, as long as the peer is connected.
 */
export class PeerTable<L extends OutboundLink> {
  readonly #options: PeerTableOptions
  readonly #links = new Map<NodeId, L>()
  readonly #inbound = new Map<NodeId, Hello>()
  /** Each peer that is to be disconnected has its own timer, so that later changes of the members do not postpone it. */
  readonly #removals = new Map<NodeId, Timer>()
  #directory = EMPTY_PEER_DIRECTORY
  /** Set from `start` to `stop`. */
  #dial: ((peer: NodeId, address: string) => L) | undefined

  constructor(options: PeerTableOptions) {
    this.#options = options
  }

  get links(): ReadonlyMap<NodeId, L> {
    return this.#links
  }

  /** The hello of each peer that is connected to this node. */
  get inbound(): ReadonlyMap<NodeId, Hello> {
    return this.#inbound
  }

  get directory(): PeerDirectory {
    return this.#directory
  }

  get receiver(): Receiver {
    const { self, clusterId } = this.#options
    return { clusterId, self, peerDirectory: this.#directory }
  }

  /** Both directions count. A node that has lost its disk still accepts this one, but can never vote again. */
  connected(): ReadonlySet<NodeId> {
    const connected = new Set<NodeId>()
    for (const [peer, link] of this.#links)
      if (link.connected && this.#inbound.get(peer)?.isFencedOff === false) connected.add(peer)
    return connected
  }

  /** The highest feature level that each connected peer knows. */
  levels(): ReadonlyMap<NodeId, number> {
    return new Map([...this.#inbound.values()].map(({ from, level }) => [from, level]))
  }

  /** `dial` returns a link that has begun to connect. */
  start(dial: (peer: NodeId, address: string) => L): void {
    this.#dial = dial
    this.#dialNew()
  }

  /** A node that is no longer a member is disconnected after a moment; one that is on the wrong disk at once. */
  update(directory: PeerDirectory): void {
    this.#directory = directory
    for (const hello of [...this.#inbound.values()]) {
      const refused = refusal(hello, this.receiver)
      if (refused?.fenceReason !== undefined) this.#options.disconnect(hello.from, refused)
    }
    this.#dialNew()
    this.#removeLater()
  }

  /** A peer has connected, and is accepted. Returns false if there are too many to remember it. */
  onGreeted(hello: Hello): boolean {
    // The peer has restarted, and gets no response before this node has connected to it.
    this.#links.get(hello.from)?.dialNow()
    if (this.#inbound.size >= INBOUND_PEERS_MAX) return false
    this.#inbound.set(hello.from, hello)
    this.#dialNew()
    return true
  }

  /** The connection that this peer has opened has ended. */
  onGone(peer: NodeId): void {
    this.#inbound.delete(peer)
    this.#removeLater()
  }

  stop(): void {
    this.#dial = undefined
    for (const removal of this.#removals.values()) removal.cancel()
    for (const link of this.#links.values()) link.stop()
    this.#links.clear()
  }

  /** The address in the cluster's state comes before that in the peer's hello. */
  #addressOf(peer: NodeId): string {
    return this.#directory.addresses.get(peer) || this.#inbound.get(peer)?.address || ''
  }

  #dialNew(): void {
    if (this.#dial === undefined) return
    for (const peer of new Set([...this.#directory.addresses.keys(), ...this.#inbound.keys()])) {
      const address = this.#addressOf(peer)
      const known = this.#links.get(peer)
      // An earlier incarnation of this node stays a member until this one has caught up.
      if (numberOf(peer) === numberOf(this.#options.self) || address === '' || known?.adopt(address)) continue
      known?.stop()
      this.#links.set(peer, this.#dial(peer, address))
    }
  }

  /** A peer that is connected gets a moment to learn that it was removed. One that is not is not dialed again. */
  #removeLater(): void {
    if (this.#dial === undefined) return
    for (const [peer, link] of this.#links) if (!link.connected) this.#unlinkIfUnknown(peer)
    for (const peer of [...this.#links.keys(), ...this.#inbound.keys()]) {
      const isOld = this.#addressOf(peer) === '' || this.#refusalOf(peer) !== undefined
      if (isOld && !this.#removals.has(peer))
        this.#removals.set(
          peer,
          this.#options.clock.after(CLOSE_NOTICE_MS, () => this.#removeIfOld(peer)),
        )
    }
  }

  #removeIfOld(peer: NodeId): void {
    this.#removals.delete(peer)
    const refused = this.#refusalOf(peer)
    if (refused !== undefined) this.#options.disconnect(peer, refused)
    this.#unlinkIfUnknown(peer)
  }

  #unlinkIfUnknown(peer: NodeId): void {
    if (this.#addressOf(peer) !== '') return
    this.#links.get(peer)?.stop()
    this.#links.delete(peer)
  }

  /** Why an accepted peer would be refused now. One that was accepted because it may become the leader may stay, unless it was removed. */
  #refusalOf(peer: NodeId): HelloRefusal | undefined {
    const hello = this.#inbound.get(peer)
    if (hello === undefined) return undefined
    const isMember = this.#directory.addresses.has(this.#options.self)
    const reason = isMember ? removalProblem(hello, this.receiver) : undefined
    if (reason !== undefined) return { reason, fenceReason: undefined }
    return refusal(hello, { ...this.receiver, peerDirectory: { ...this.#directory, isLed: false } })
  }
}
