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
  /** 'host:port' where peers connect to this node. Its hello has it, for peers that do not know this node yet. */
  readonly address: string
  /** 'host:port' where it listens for them. */
  readonly listen: string
  /** 'host:port' where clients reach this node. Its hello has it, for a peer that has to rejoin and knows no other node. */
  readonly client?: string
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
  /** A node of a cluster with this name has sent a hello to this node, or to another incarnation of it. */
  readonly onHello: (hello: Hello, isAccepted: boolean) => void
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
 * opened itself. `update` sets the members, before `start` and whenever they change.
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

  /** To be called when the members, their addresses or their disks have changed. */
  update(peerDirectory: PeerDirectory): void {
    this.#peers.update(peerDirectory)
    this.#identity.update(this.#peers.receiver)
    // Peers that were accepted before this node knew that they are members.
    if (this.#handlers !== undefined)
      for (const hello of this.#peers.inbound.values()) void this.#remember(hello, this.#handlers)
  }

  /**
   * From now on nothing is sent to peers or accepted from them, and what waits to be sent is dropped. This node still
   * connects to its peers, because they report whether its disk is the one that they know.
   */
  fence(): void {
    if (this.#isFenced) return
    this.#isFenced = true
    for (const link of this.#peers.links.values()) link.redial()
  }

  /** Drops also what is above the cluster's feature level: a peer that does not know it would end the connection. */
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
