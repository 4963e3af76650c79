import type { LogIndex, NodeId } from '../../../raft/index.js'
import { decodeItemsFrom } from '../../cluster/transport/codec.js'
import {
  decodeHello,
  encodeHello,
  type Hello,
  type HelloRefusal,
  isMeantFor,
  knownTo,
  type PeerDirectory,
  refusal,
  rollback,
} from '../../cluster/transport/hello.js'
import type { PeerHandlers } from '../../cluster/transport/index.js'
import {
  certificateProblem,
  type PeerCertificate,
  senderProblem,
} from '../../cluster/transport/peer-certificate.js'
import { PeerTable } from '../../cluster/transport/peer-table.js'
import { FEATURE_LEVEL } from '../../machine/cluster/feature-level.js'
import type { PeerItem } from '../../replica/ports/transport.js'
import type { NodePorts } from '../../server/node-inputs.js'
import { hostOf, type PeerEndpoint, type PeerNetworkOptions, SimulatedPeerLink } from './peer-link.js'
import type { Process } from './process.js'

export interface SimulatedTransportParts {
  readonly network: PeerNetworkOptions
  readonly self: NodeId
  readonly disk: number
  readonly process: Process
  readonly endpointAt: (address: string) => PeerEndpoint | undefined
  readonly onStarted: () => void
  readonly onStopped: () => void
  readonly onSent: (item: PeerItem) => void
  readonly disconnect: (peer: NodeId) => void
  readonly onAccepted: (hello: Hello) => void
}

export const CLUSTER_ID = 'simulated'

const SAVING_DISK: HelloRefusal = { reason: 'the disk of this node is being saved', fenceReason: undefined }

type NodeTransport = NodePorts['transport']

/**
 * The transport of one process. As in `PeerTransport`, a `PeerTable` decides which nodes are dialed and
 * disconnected.
 */
export class SimulatedTransport implements NodeTransport, PeerEndpoint {
  readonly #parts: SimulatedTransportParts
  readonly #peers: PeerTable<SimulatedPeerLink>
  readonly #hellos = new Map<NodeId, Uint8Array>()
  readonly #certificates = new Map<NodeId, PeerCertificate>()
  #handlers: PeerHandlers | undefined
  #isFenced = false

  constructor(parts: SimulatedTransportParts) {
    this.#parts = parts
    const { self, process, disconnect } = parts
    this.#peers = new PeerTable({ self, clusterId: CLUSTER_ID, clock: process.clock, disconnect })
  }

  get self(): NodeId {
    return this.#parts.self
  }

  get process(): Process {
    return this.#parts.process
  }

  get links(): ReadonlyMap<NodeId, SimulatedPeerLink> {
    return this.#peers.links
  }

  async start(handlers: PeerHandlers): Promise<void> {
    this.#handlers = handlers
    this.#parts.onStarted()
    this.#peers.start((peer, address) => this.#dial(peer, address, handlers))
  }

  async stop(): Promise<void> {
    this.end()
    this.#parts.onStopped()
  }

  end(): void {
    this.#handlers = undefined
    this.#peers.stop()
  }

  update(peerDirectory: PeerDirectory): void {
    this.#peers.update(peerDirectory)
    for (const link of this.#peers.links.values()) if (!link.isTrusted) link.broken()
    for (const { from, disk } of this.#peers.inbound.values()) {
      const certificate = this.#certificates.get(from)
      if (certificate !== undefined && !this.#trusts(certificate, from)) this.#parts.disconnect(from)
      else if (peerDirectory.addresses.has(from)) void this.#handlers?.remember(from, disk)
    }
  }

  fence(): void {
    if (this.#isFenced) return
    this.#isFenced = true
    for (const link of this.#peers.links.values()) link.broken()
  }

  send(to: NodeId, item: PeerItem): void {
    if (this.#isFenced) return
    this.#peers.links.get(to)?.send(item)
    this.#parts.onSent(item)
  }

  /** Throws, because correct nodes never break the protocol. */
  closeInbound(peer: NodeId, reason: string): void {
    throw new Error(`node ${peer} breaks the protocol: ${reason}`)
  }

  connected(): ReadonlySet<NodeId> {
    return this.#isFenced ? new Set() : this.#peers.connected()
  }

  roundTripsMs(): ReadonlyMap<NodeId, number> {
    return new Map()
  }

  levels(): ReadonlyMap<NodeId, number> {
    return this.#peers.levels()
  }

  connecting(frame: Uint8Array, certificate: PeerCertificate | undefined): HelloRefusal | undefined {
    const hello = decodeHello(frame)
    const reason = certificate && senderProblem(certificate, hello, this.#peers.receiver)
    if (reason !== undefined) return { reason, fenceReason: undefined }
    const refused = refusal(hello, this.#peers.receiver) ?? rollback(hello, this.#peers.directory)
    if (isMeantFor(hello, this.#peers.receiver)) this.#handlers?.onHello(hello, refused === undefined)
    if (refused !== undefined) return refused
    const isMember = this.#peers.directory.addresses.has(hello.from)
    // Refuse the peer until its disk's id has been saved. It will dial again.
    if (isMember && this.#handlers?.remember(hello.from, hello.disk) !== undefined) return SAVING_DISK
    this.#parts.onAccepted(hello)
    this.#hellos.set(hello.from, frame)
    if (certificate !== undefined) this.#certificates.set(hello.from, certificate)
    if (this.#peers.onGreeted(hello)) this.#handlers?.onGreeted()
    return undefined
  }

  left(peer: NodeId, frame: Uint8Array): void {
    if (this.#hellos.get(peer) === frame) this.#peers.onGone(peer)
  }

  receive(from: NodeId, items: Uint8Array): void {
    if (this.#isFenced) return
    for (const item of decodeItemsFrom(from, items)) this.#handlers?.onItem(from, item)
  }

  #trusts(certificate: PeerCertificate, peer: NodeId): boolean {
    return certificateProblem(certificate, peer, this.#peers.receiver) === undefined
  }

  #dial(to: NodeId, address: string, handlers: PeerHandlers): SimulatedPeerLink {
    const { network, self, process, endpointAt } = this.#parts
    const hello = (): Uint8Array => this.#hello(to, handlers.lastIndex())
    const trusts = (certificate: PeerCertificate): boolean => this.#trusts(certificate, to)
    return new SimulatedPeerLink({
      network,
      from: self,
      to,
      address,
      process,
      handlers,
      hello,
      trusts,
      endpointAt,
    })
  }

  #hello(to: NodeId, lastIndex: LogIndex): Uint8Array {
    const { self, disk } = this.#parts
    return encodeHello({
      clusterId: CLUSTER_ID,
      from: self,
      to,
      address: peerAddressOf(self),
      level: FEATURE_LEVEL,
      disk,
      lastIndex,
      isFencedOff: this.#isFenced,
      ...knownTo(this.#peers.directory, to),
    })
  }
}

export function peerAddressOf(id: NodeId): string {
  return `${hostOf(id)}:7002`
}
