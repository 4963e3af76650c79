import type { LogIndex, NodeId } from '../../raft/index.js'
import { FEATURE_LEVEL } from '../machine/cluster/feature-level.js'
import type { NodePorts } from '../node.js'
import type { Timer } from '../platform/clock.js'
import type { PeerItem } from '../replica/ports/transport.js'
import { decodeItemsFrom } from '../transport/codec.js'
import {
  decodeHello,
  EMPTY_PEER_DIRECTORY,
  encodeHello,
  type Hello,
  type HelloRefusal,
  type PeerDirectory,
  refusal,
  rollback,
} from '../transport/hello.js'
import type { PeerHandlers } from '../transport/index.js'
import { CLOSE_NOTICE_MS } from '../transport/limits.js'
import { hostOf, type PeerEndpoint, type PeerNetworkOptions, SimulatedPeerLink } from './peer-link.js'
import type { Process } from './process.js'

export interface SimulatedTransportParts {
  readonly network: PeerNetworkOptions
  readonly self: NodeId
  /** The number of the disk of this node. */
  readonly disk: number
  readonly process: Process
  readonly endpointAt: (address: string) => PeerEndpoint | undefined
  readonly onStarted: () => void
  readonly onStopped: () => void
  /** After each item that has been sent. */
  readonly onSent: (item: PeerItem) => void
  readonly disconnect: (peer: NodeId) => void
  /** A peer is accepted from now on. */
  readonly onAccepted: (hello: Hello) => void
}

export const CLUSTER_ID = 'simulated'

const SAVING_DISK: HelloRefusal = { reason: 'the disk of this node is being saved', fenceReason: undefined }

type NodeTransport = NodePorts['transport']

/**
 * The transport of one process. It dials all members, and the nodes that it has accepted. The product
 * decides which nodes are accepted. Nodes that are no longer members are disconnected after a moment, as by `PeerTransport`.
 */
export class SimulatedTransport implements NodeTransport, PeerEndpoint {
  readonly #parts: SimulatedTransportParts
  readonly #links = new Map<NodeId, SimulatedPeerLink>()
  readonly #inboundPeers = new Map<NodeId, Hello>()
  readonly #hellos = new Map<NodeId, Uint8Array>()
  #peerDirectory = EMPTY_PEER_DIRECTORY
  #handlers: PeerHandlers | undefined
  #retirement: Timer | undefined
  #isFenced = false

  constructor(parts: SimulatedTransportParts) {
    this.#parts = parts
  }

  get self(): NodeId {
    return this.#parts.self
  }

  get process(): Process {
    return this.#parts.process
  }

  get links(): ReadonlyMap<NodeId, SimulatedPeerLink> {
    return this.#links
  }

  async start(handlers: PeerHandlers): Promise<void> {
    this.#handlers = handlers
    this.#parts.onStarted()
    this.#dialNew()
  }

  async stop(): Promise<void> {
    this.end()
    this.#parts.onStopped()
  }

  /** As if its process had ended. */
  end(): void {
    this.#handlers = undefined
    this.#retirement?.cancel()
    for (const link of this.#links.values()) link.end()
    this.#links.clear()
  }

  update(peerDirectory: PeerDirectory): void {
    this.#peerDirectory = peerDirectory
    this.#disconnect(peerDirectory, ({ fenceReason }) => fenceReason !== undefined)
    for (const { from, disk } of this.#inboundPeers.values())
      if (peerDirectory.addresses.has(from)) void this.#handlers?.remember(from, disk)
    this.#dialNew()
    this.#retireLater()
  }

  fence(): void {
    if (this.#isFenced) return
    this.#isFenced = true
    for (const link of this.#links.values()) link.broken()
  }

  send(to: NodeId, item: PeerItem): void {
    if (this.#isFenced) return
    this.#links.get(to)?.send(item)
    this.#parts.onSent(item)
  }

  /** Correct nodes never cause this. */
  closeInbound(peer: NodeId, reason: string): void {
    throw new Error(`node ${peer} breaks the protocol: ${reason}`)
  }

  connected(): ReadonlySet<NodeId> {
    if (this.#isFenced) return new Set()
    return new Set([...this.#links].filter(([, link]) => link.up).map(([peer]) => peer))
  }

  /** Only real networks are measured. */
  roundTripsMs(): ReadonlyMap<NodeId, number> {
    return new Map()
  }

  levels(): ReadonlyMap<NodeId, number> {
    return new Map([...this.#inboundPeers.values()].map(({ from, level }) => [from, level]))
  }

  connecting(frame: Uint8Array): HelloRefusal | undefined {
    const hello = decodeHello(frame)
    const refused = this.#refusal(hello, this.#peerDirectory) ?? rollback(hello, this.#peerDirectory)
    if (refused !== undefined) return refused
    const isMember = this.#peerDirectory.addresses.has(hello.from)
    // Its next hello will find the disk saved.
    if (isMember && this.#handlers?.remember(hello.from, hello.disk) !== undefined) return SAVING_DISK
    this.#parts.onAccepted(hello)
    this.#links.get(hello.from)?.dialNow()
    this.#inboundPeers.set(hello.from, hello)
    this.#hellos.set(hello.from, frame)
    this.#dialNew()
    this.#handlers?.onGreeted()
    return undefined
  }

  left(peer: NodeId, frame: Uint8Array): void {
    if (this.#hellos.get(peer) === frame && this.#inboundPeers.delete(peer)) this.#retireLater()
  }

  receive(from: NodeId, items: Uint8Array): void {
    if (this.#isFenced) return
    for (const item of decodeItemsFrom(from, items)) this.#handlers?.onItem(from, item)
  }

  #refusal(hello: Hello, peerDirectory: PeerDirectory): HelloRefusal | undefined {
    return refusal(hello, { clusterId: CLUSTER_ID, self: this.#parts.self, peerDirectory })
  }

  #addressOf(peer: NodeId): string {
    return this.#peerDirectory.addresses.get(peer) || this.#inboundPeers.get(peer)?.address || ''
  }

  #dialNew(): void {
    const handlers = this.#handlers
    if (handlers === undefined) return
    const { network, self, process, endpointAt } = this.#parts
    for (const peer of new Set([...this.#peerDirectory.addresses.keys(), ...this.#inboundPeers.keys()])) {
      const address = this.#addressOf(peer)
      const known = this.#links.get(peer)
      if (peer === self || address === '' || known?.address === address) continue
      known?.end()
      const hello = (): Uint8Array => this.#hello(peer, handlers.lastIndex())
      this.#links.set(
        peer,
        new SimulatedPeerLink({
          network,
          from: self,
          to: peer,
          address,
          process,
          handlers,
          hello,
          endpointAt,
        }),
      )
    }
  }

  #hello(to: NodeId, lastIndex: LogIndex): Uint8Array {
    const { self, disk } = this.#parts
    const { configIndex, foundingId } = this.#peerDirectory
    return encodeHello({
      clusterId: CLUSTER_ID,
      from: self,
      to,
      address: peerAddressOf(self),
      configIndex,
      level: FEATURE_LEVEL,
      disk,
      lastIndex,
      foundingId,
    })
  }

  #retireLater(): void {
    if (this.#handlers === undefined) return
    this.#retirement?.cancel()
    this.#retirement = this.#parts.process.clock.after(CLOSE_NOTICE_MS, () => this.#retire())
  }

  #retire(): void {
    this.#disconnect({ ...this.#peerDirectory, isLed: false }, () => true)
    for (const [peer, link] of this.#links) {
      if (this.#addressOf(peer) !== '') continue
      link.end()
      this.#links.delete(peer)
    }
  }

  #disconnect(peerDirectory: PeerDirectory, which: (refused: HelloRefusal) => boolean): void {
    for (const hello of [...this.#inboundPeers.values()]) {
      const refused = this.#refusal(hello, peerDirectory)
      if (refused !== undefined && which(refused)) this.#parts.disconnect(hello.from)
    }
  }
}

export function peerAddressOf(id: NodeId): string {
  return `${hostOf(id)}:7002`
}
