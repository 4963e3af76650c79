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
  /**
   * Changes the peer's address if that needs no new connection, and returns whether the link has that
   * address.
   */
  adopt(address: string): boolean
  /** Connects at once, skipping the backoff. Use it when the peer is known to be running. */
  dialNow(): void
  stop(): void
}

export interface PeerTableOptions {
  readonly self: NodeId
  readonly clusterId: string
  readonly clock: Clock
  readonly disconnect: (peer: NodeId, refused: HelloRefusal) => void
}

/**
 * Tracks a node's connections to peers, for both the real and the simulated transport. There is a link to
 * every member. An accepted peer that is not a known member gets a link to the address in its hello, for as
 * long as it stays connected.
 */
export class PeerTable<L extends OutboundLink> {
  readonly #options: PeerTableOptions
  readonly #links = new Map<NodeId, L>()
  readonly #inbound = new Map<NodeId, Hello>()
  /**
   * The timers that disconnect removed peers. Each peer has its own, so that later membership changes do not
   * postpone it.
   */
  readonly #removals = new Map<NodeId, Timer>()
  #directory = EMPTY_PEER_DIRECTORY
  #dial: ((peer: NodeId, address: string) => L) | undefined

  constructor(options: PeerTableOptions) {
    this.#options = options
  }

  get links(): ReadonlyMap<NodeId, L> {
    return this.#links
  }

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

  /**
   * Returns the peers that are connected in both directions and not fenced off. A node that has lost its disk
   * still accepts connections, but can't vote.
   */
  connected(): ReadonlySet<NodeId> {
    const connected = new Set<NodeId>()
    for (const [peer, link] of this.#links)
      if (link.connected && this.#inbound.get(peer)?.isFencedOff === false) connected.add(peer)
    return connected
  }

  levels(): ReadonlyMap<NodeId, number> {
    return new Map([...this.#inbound.values()].map(({ from, level }) => [from, level]))
  }

  /** `dial` returns a link that has begun to connect. */
  start(dial: (peer: NodeId, address: string) => L): void {
    this.#dial = dial
    this.#dialNew()
  }

  /**
   * Applies a new directory. A removed member is disconnected after a short delay, and a peer with the wrong
   * disk at once.
   */
  update(directory: PeerDirectory): void {
    this.#directory = directory
    for (const hello of [...this.#inbound.values()]) {
      const refused = refusal(hello, this.receiver)
      if (refused?.fenceReason !== undefined) this.#options.disconnect(hello.from, refused)
    }
    this.#dialNew()
    this.#removeLater()
  }

  /** Records the hello of an accepted peer. Returns false if too many are recorded already. */
  onGreeted(hello: Hello): boolean {
    // The peer may have restarted. Dial it at once, because responses travel on this node's own connection.
    this.#links.get(hello.from)?.dialNow()
    if (this.#inbound.size >= INBOUND_PEERS_MAX) return false
    this.#inbound.set(hello.from, hello)
    this.#dialNew()
    return true
  }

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

  #addressOf(peer: NodeId): string {
    return this.#directory.addresses.get(peer) || this.#inbound.get(peer)?.address || ''
  }

  #dialNew(): void {
    if (this.#dial === undefined) return
    for (const peer of new Set([...this.#directory.addresses.keys(), ...this.#inbound.keys()])) {
      const address = this.#addressOf(peer)
      const known = this.#links.get(peer)
      // Compare node numbers, so that this node does not dial its own earlier incarnation, which may still be
      // a member.
      if (numberOf(peer) === numberOf(this.#options.self) || address === '' || known?.adopt(address)) continue
      known?.stop()
      this.#links.set(peer, this.#dial(peer, address))
    }
  }

  /** Drops removed peers. A connected peer first gets a moment to learn of its removal. */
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

  /**
   * Returns why an accepted peer would be refused now. Having found a leader since is no reason, so the check
   * pretends that there is none.
   */
  #refusalOf(peer: NodeId): HelloRefusal | undefined {
    const hello = this.#inbound.get(peer)
    if (hello === undefined) return undefined
    const isMember = this.#directory.addresses.has(this.#options.self)
    const reason = isMember ? removalProblem(hello, this.receiver) : undefined
    if (reason !== undefined) return { reason, fenceReason: undefined }
    return refusal(hello, { ...this.receiver, peerDirectory: { ...this.#directory, isLed: false } })
  }
}
