import type { Logger } from 'pino'
import { assert, type LogIndex, type NodeId } from '../../../raft/index.js'
import type { Clock } from '../../platform/clock.js'
import { numberOf } from '../../platform/member-id.js'
import type { ConnectionFigures } from '../../platform/net/listener.js'
import type { CredentialFiles } from '../../platform/tls/credential-files.js'
import type { FenceReason } from '../../replica/ports/identity-store.js'
import type { IntactParts } from '../../replica/ports/node-disk.js'
import type { PeerItem, Transport } from '../../replica/ports/transport.js'
import { LEVELS } from './generated.js'
import { encodeHello, type Hello, knownTo, type PeerDirectory } from './hello.js'
import { PeerIdentity } from './peer-identity.js'
import { PeerLink } from './peer-link.js'
import { PeerListener } from './peer-listener.js'
import { PeerTable } from './peer-table.js'
import { RecoveryServer } from './recovery-server.js'
import { RoundTrips } from './round-trips.js'

export interface TransportOptions {
  readonly self: NodeId
  readonly clusterId: string
  /**
   * The 'host:port' at which peers reach this node. It is sent in the hello, for peers that do not know this
   * node yet.
   */
  readonly address: string
  readonly listen: string
  /**
   * The 'host:port' at which clients reach this node. It is sent in the hello, for a rejoining peer that
   * knows no other node.
   */
  readonly client?: string
  /** The nodes in the configuration file, by their numbers: see `PeerLinkOptions.configured`. */
  readonly nodes?: readonly { readonly id: number; readonly peer: string }[]
  /** The limit on all connections to the peer port, whoever opens them. */
  readonly connectionsMax: number
  readonly level: number
  readonly disk: number
  /** The intact parts of this node's disk, which peers may read to restore theirs. */
  readonly parts: IntactParts
  /** This node's peer certificate and key. If undefined, peers use plain TCP. */
  readonly credentials?: CredentialFiles | undefined
  readonly roundTripMsMax: number
  readonly clock: Clock
  /** Returns a uniform random number in [0, 1). */
  readonly random: () => number
  readonly logger: Logger
}

export interface PeerHandlers {
  readonly onItem: (from: NodeId, item: PeerItem) => void
  readonly onConnected: (peer: NodeId) => void
  readonly onDisconnected: (peer: NodeId) => void
  /** Called when a node with this cluster name sends a hello to any incarnation of this node. */
  readonly onHello: (hello: Hello, isAccepted: boolean) => void
  /** Called when a peer has connected to this node, so that its address and feature level are known. */
  readonly onGreeted: () => void
  /** Called when a peer reports that this node has lost acknowledged data. */
  readonly onFencedOff: (peer: NodeId, reason: string, fenceReason: FenceReason) => void
  /**
   * Saves a member's disk id. The member is accepted when the promise resolves. Returns undefined if an id is
   * already saved.
   */
  readonly remember: (peer: NodeId, disk: number) => Promise<void> | undefined
  readonly lastIndex: () => LogIndex
}

/**
 * The connections to peers. Every node connects to every other, and sends items on the connection that it has
 * opened itself. Call `update` before `start`, and whenever the members change.
 */
export class PeerTransport implements Transport {
  readonly #options: TransportOptions
  readonly #identity: PeerIdentity
  readonly #levels: typeof LEVELS
  readonly #peers: PeerTable<PeerLink>
  #listener: PeerListener | undefined
  readonly #roundTrips: RoundTrips
  #handlers: PeerHandlers | undefined
  #isFenced = false

  constructor(options: TransportOptions, levels: typeof LEVELS = LEVELS) {
    this.#options = options
    this.#identity = new PeerIdentity(options.credentials, options.clusterId)
    this.#levels = levels
    const { self, clusterId, clock } = options
    this.#peers = new PeerTable({
      self,
      clusterId,
      clock,
      disconnect: (peer, refused) => this.#listener?.disconnect(peer, refused),
    })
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
      receiver: () => this.#peers.receiver,
      recovery: new RecoveryServer({
        self,
        clusterId,
        peerDirectory: () => this.#peers.directory,
        identity,
        parts,
        logger,
      }),
      clock,
      logger,
      onItem: (from, item) => {
        if (!this.#isFenced) handlers.onItem(from, item)
      },
      onHello: handlers.onHello,
      remember: (hello) => this.#remember(hello, handlers),
      onGreeted: (hello) => this.#greeted(hello),
      onRoundTrip: (peer, tookMs) => this.#roundTrips.record(peer, tookMs),
      onGone: (peer) => this.#gone(peer),
    })
    await this.#listener.listen(listen)
    this.#handlers = handlers
    this.#peers.start((peer, address) => this.#dial(peer, address, handlers))
  }

  update(peerDirectory: PeerDirectory): void {
    this.#peers.update(peerDirectory)
    this.#identity.update(this.#peers.receiver)
    // Save the disk ids of peers that were accepted before they were known to be members.
    if (this.#handlers !== undefined)
      for (const hello of this.#peers.inbound.values()) void this.#remember(hello, this.#handlers)
  }

  /**
   * Stops sending and accepting items, and drops those that are buffered. This node keeps dialling its peers,
   * so that they can still report a lost disk.
   */
  fence(): void {
    if (this.#isFenced) return
    this.#isFenced = true
    for (const link of this.#peers.links.values()) link.redial()
  }

  /**
   * Drops an item above the cluster's feature level, because a peer that can't decode it would close the
   * connection.
   */
  send(to: NodeId, item: PeerItem): void {
    const { kind } = item.kind === 'raft' ? item.message : item
    if (this.#isFenced || this.#levels[kind] > this.#peers.directory.level) return
    this.#peers.links.get(to)?.send(item)
  }

  closeInbound(peer: NodeId, reason: string): void {
    this.#listener?.breach(peer, reason)
  }

  connected(): ReadonlySet<NodeId> {
    return this.#isFenced ? new Set() : this.#peers.connected()
  }

  /** The connection statistics of the peer port, or undefined before `start`. */
  get figures(): ConnectionFigures | undefined {
    return this.#listener?.figures
  }

  roundTripsMs(): ReadonlyMap<NodeId, number> {
    return this.#roundTrips.latestMs
  }

  levels(): ReadonlyMap<NodeId, number> {
    return this.#peers.levels()
  }

  async stop(): Promise<void> {
    this.#handlers = undefined
    this.#peers.stop()
    this.#listener?.stop()
  }

  #remember({ from, disk }: Hello, { remember }: PeerHandlers): Promise<void> | undefined {
    return this.#peers.directory.addresses.has(from) ? remember(from, disk) : undefined
  }

  #greeted(hello: Hello): void {
    if (this.#peers.onGreeted(hello)) this.#handlers?.onGreeted()
  }

  #gone(peer: NodeId): void {
    this.#roundTrips.forget(peer)
    this.#peers.onGone(peer)
  }

  #dial(peer: NodeId, address: string, handlers: PeerHandlers): PeerLink {
    const {
      self,
      clusterId,
      address: ownAddress,
      client = '',
      level,
      disk,
      clock,
      random,
      logger,
    } = this.#options
    const { onConnected, onDisconnected, onFencedOff } = handlers
    const hello = () =>
      encodeHello({
        clusterId,
        from: self,
        to: peer,
        address: ownAddress,
        client,
        level,
        disk,
        lastIndex: handlers.lastIndex(),
        isFencedOff: this.#isFenced,
        ...knownTo(this.#peers.directory, peer),
      })
    const dial = (at: string) => ({ hello: hello(), socket: this.#identity.connect(at, peer) })
    const link = new PeerLink({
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
    link.dial()
    return link
  }
}
