import type { Logger } from 'pino'
import { assert, type LogIndex, type NodeId } from '../../raft/index.js'
import type { Clock, Timer } from '../platform/clock.js'
import { numberOf } from '../platform/member-id.js'
import type { ConnectionFigures } from '../platform/port/index.js'
import type { FenceReason } from '../replica/ports/identity-store.js'
import type { IntactParts } from '../replica/ports/node-disk.js'
import type { PeerItem, Transport } from '../replica/ports/transport.js'
import type { CredentialFiles } from '../tls/credential-files.js'
import { LEVELS } from './generated.js'
import {
  EMPTY_PEER_DIRECTORY,
  encodeHello,
  type Hello,
  type HelloRefusal,
  type PeerDirectory,
  type Receiver,
  refusal,
} from './hello.js'
import { CLOSE_NOTICE_MS, INBOUND_PEERS_MAX } from './limits.js'
import { PeerIdentity } from './peer-identity.js'
import { PeerLink } from './peer-link.js'
import { PeerListener } from './peer-listener.js'
import { RecoveryServer } from './recovery-server.js'
import { RoundTrips } from './round-trips.js'

export interface TransportOptions {
  readonly self: NodeId
  readonly clusterId: string
  /** 'host:port' where peers connect to this node. Its hello has it, for peers that do not know this node yet. */
  readonly address: string
  /** 'host:port' where it listens for them. */
  readonly listen: string
  /** The nodes in the configuration file, by their numbers: see `PeerLinkOptions.configured`. */
  readonly nodes?: readonly { readonly id: number; readonly peer: string }[]
  /** Of other nodes, and of anybody else. */
  readonly connectionsMax: number
  /** The highest feature level that this version knows. */
  readonly level: number
  /** The disk that this node is on. */
  readonly disk: number
  /** What is intact on this disk, for peers that have to restore theirs. */
  readonly parts: IntactParts
  /** Of this node, for peers; undefined: peers use plain TCP. */
  readonly credentials?: CredentialFiles | undefined
  /** A peer is too far away if a message to it and back takes longer than this, in ms: see `RoundTrips`. */
  readonly roundTripMsMax: number
  readonly clock: Clock
  /** Uniform in [0, 1). */
  readonly random: () => number
  readonly logger: Logger
}

export interface PeerHandlers {
  readonly onItem: (from: NodeId, item: PeerItem) => void
  readonly onConnected: (peer: NodeId) => void
  /** The connection to the peer's process broke. */
  readonly onDisconnected: (peer: NodeId) => void
  /** A peer has connected to this node: its address and feature level are known. */
  readonly onGreeted: () => void
  /** A peer reports that this node has lost acknowledged data. */
  readonly onFencedOff: (peer: NodeId, reason: string, fenceReason: FenceReason) => void
  /** Saves on which disk a member is. The member is accepted once this resolves; undefined if it is saved already. */
  readonly remember: (peer: NodeId, disk: number) => Promise<void> | undefined
  /** The last index of this node's log, as of now. */
  readonly lastIndex: () => LogIndex
}

/**
 * The connections to peers. Every node connects to every other, and sends items on the connection that it has
 * opened itself. `update` sets the members, before `start` and whenever they change. If this node accepts a peer that
 * is not a member as far as it knows, it connects to the address in the peer's hello, as long as the peer is connected.
 */
export class PeerTransport implements Transport {
  readonly #options: TransportOptions
  readonly #identity: PeerIdentity
  readonly #levels: typeof LEVELS
  readonly #links = new Map<NodeId, PeerLink>()
  /** The hello of each peer that is connected to this node. */
  readonly #inboundPeers = new Map<NodeId, Hello>()
  #peerDirectory = EMPTY_PEER_DIRECTORY
  #listener: PeerListener | undefined
  readonly #roundTrips: RoundTrips
  #handlers: PeerHandlers | undefined
  /** Of peers that are to be disconnected. Each has its own, so that later changes of the members do not postpone it. */
  readonly #removals = new Map<NodeId, Timer>()
  #isFenced = false

  constructor(options: TransportOptions, levels: typeof LEVELS = LEVELS) {
    this.#options = options
    this.#identity = new PeerIdentity(options.credentials, options.clusterId)
    this.#levels = levels
    this.#roundTrips = new RoundTrips(options.roundTripMsMax, options.logger)
  }

  /** Called once, before anything is delivered. Rejects with a `ListenError`; then nothing was started. */
  async start(handlers: PeerHandlers): Promise<void> {
    assert(this.#listener === undefined, 'a transport is started once')
    const { self, clusterId, parts, listen, connectionsMax, clock, logger } = this.#options
    const identity = this.#identity
    this.#listener = new PeerListener({
      connectionsMax,
      identity,
      receiver: () => this.#receiver,
      recovery: new RecoveryServer({
        self,
        clusterId,
        peerDirectory: () => this.#peerDirectory,
        identity,
        parts,
        logger,
      }),
      clock,
      logger,
      onItem: (from, item) => {
        if (!this.#isFenced) handlers.onItem(from, item)
      },
      remember: (hello) => this.#remember(hello, handlers),
      onGreeted: (hello) => this.#greeted(hello),
      onRoundTrip: (peer, tookMs) => this.#roundTrips.record(peer, tookMs),
      onGone: (peer) => this.#gone(peer),
    })
    await this.#listener.listen(listen)
    this.#handlers = handlers
    this.#dialNew()
  }

  /**
   * To be called when the members, their addresses or their disks have changed. A node that is no longer a member is
   * disconnected after a moment; one that is on the wrong disk at once.
   */
  update(peerDirectory: PeerDirectory): void {
    this.#peerDirectory = peerDirectory
    for (const hello of [...this.#inboundPeers.values()]) {
      const refused = refusal(hello, this.#receiver)
      if (refused?.fenceReason !== undefined) this.#listener?.disconnect(hello.from, refused)
    }
    // Peers that were accepted before this node knew that they are members.
    if (this.#handlers !== undefined)
      for (const hello of this.#inboundPeers.values()) void this.#remember(hello, this.#handlers)
    this.#dialNew()
    this.#removeLater()
  }

  /**
   * From now on nothing is sent to peers or accepted from them, and what waits to be sent is dropped. This node still
   * connects to its peers, because they report whether its disk is the one that they know.
   */
  fence(): void {
    if (this.#isFenced) return
    this.#isFenced = true
    for (const link of this.#links.values()) link.redial()
  }

  /** Drops also what is above the cluster's feature level: a peer that does not know it would end the connection. */
  send(to: NodeId, item: PeerItem): void {
    const { kind } = item.kind === 'raft' ? item.message : item
    if (this.#isFenced || this.#levels[kind] > this.#peerDirectory.level) return
    this.#links.get(to)?.send(item)
  }

  closeInbound(peer: NodeId, reason: string): void {
    this.#listener?.breach(peer, reason)
  }

  connected(): ReadonlySet<NodeId> {
    const connected = new Set<NodeId>()
    if (this.#isFenced) return connected
    for (const [peer, link] of this.#links) if (link.connected) connected.add(peer)
    return connected
  }

  /** Of the peer port; undefined before it listens. */
  get figures(): ConnectionFigures | undefined {
    return this.#listener?.figures
  }

  /** How long a message takes to each connected peer and back, in ms. */
  roundTripsMs(): ReadonlyMap<NodeId, number> {
    return this.#roundTrips.latestMs
  }

  /** The highest feature level that each connected peer knows. */
  levels(): ReadonlyMap<NodeId, number> {
    return new Map([...this.#inboundPeers.values()].map(({ from, level }) => [from, level]))
  }

  async stop(): Promise<void> {
    this.#handlers = undefined
    for (const removal of this.#removals.values()) removal.cancel()
    for (const link of this.#links.values()) link.stop()
    this.#links.clear()
    this.#listener?.stop()
  }

  get #receiver(): Receiver {
    const { self, clusterId } = this.#options
    return { clusterId, self, peerDirectory: this.#peerDirectory }
  }

  #remember({ from, disk }: Hello, { remember }: PeerHandlers): Promise<void> | undefined {
    return this.#peerDirectory.addresses.has(from) ? remember(from, disk) : undefined
  }

  #greeted(hello: Hello): void {
    // The peer has restarted, and gets no response before this node has connected to it.
    this.#links.get(hello.from)?.dialNow()
    if (this.#inboundPeers.size >= INBOUND_PEERS_MAX) return
    this.#inboundPeers.set(hello.from, hello)
    this.#dialNew()
    this.#handlers?.onGreeted()
  }

  #gone(peer: NodeId): void {
    this.#inboundPeers.delete(peer)
    this.#roundTrips.forget(peer)
    this.#removeLater()
  }

  /** The address in the cluster's state comes before that in the peer's hello. */
  #addressOf(peer: NodeId): string {
    return this.#peerDirectory.addresses.get(peer) || this.#inboundPeers.get(peer)?.address || ''
  }

  #dialNew(): void {
    const handlers = this.#handlers
    if (handlers === undefined) return
    for (const peer of new Set([...this.#peerDirectory.addresses.keys(), ...this.#inboundPeers.keys()])) {
      const address = this.#addressOf(peer)
      const known = this.#links.get(peer)
      if (peer === this.#options.self || address === '' || known?.adopt(address)) continue
      known?.stop()
      const link = this.#link(peer, address, handlers)
      this.#links.set(peer, link)
      link.dial()
    }
  }

  /** A peer that is connected gets a moment to learn that it was removed. One that is not is not dialed again. */
  #removeLater(): void {
    if (this.#handlers === undefined) return
    for (const [peer, link] of this.#links) if (!link.connected) this.#unlinkIfUnknown(peer)
    for (const peer of [...this.#links.keys(), ...this.#inboundPeers.keys()]) {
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
    if (refused !== undefined) this.#listener?.disconnect(peer, refused)
    this.#unlinkIfUnknown(peer)
  }

  #unlinkIfUnknown(peer: NodeId): void {
    if (this.#addressOf(peer) !== '') return
    this.#links.get(peer)?.stop()
    this.#links.delete(peer)
  }

  /** Why an accepted peer would be refused now. One that was accepted because it may become the leader may stay. */
  #refusalOf(peer: NodeId): HelloRefusal | undefined {
    const hello = this.#inboundPeers.get(peer)
    return (
      hello && refusal(hello, { ...this.#receiver, peerDirectory: { ...this.#peerDirectory, isLed: false } })
    )
  }

  #link(peer: NodeId, address: string, handlers: PeerHandlers): PeerLink {
    const { self, clusterId, address: ownAddress, level, disk, clock, random, logger } = this.#options
    const { onConnected, onDisconnected, onFencedOff } = handlers
    const hello = () =>
      encodeHello({
        clusterId,
        from: self,
        to: peer,
        address: ownAddress,
        configIndex: this.#peerDirectory.configIndex,
        level,
        disk,
        lastIndex: handlers.lastIndex(),
        foundingId: this.#peerDirectory.foundingId,
      })
    const dial = (at: string) => ({ hello: hello(), socket: this.#identity.connect(at, peer) })
    return new PeerLink({
      peer,
      address,
      configured: this.#options.nodes?.find(({ id }) => id === numberOf(peer))?.peer,
      dial,
      clock,
      random,
      logger,
      onConnected,
      onDisconnected,
      onFencedOff,
    })
  }
}
