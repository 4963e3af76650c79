import type { NodeId } from '../../../raft/index.js'
import type { PeerNetworkOptions } from './peer-link.js'
import type { Process } from './process.js'
import { peerAddressOf, SimulatedTransport, type SimulatedTransportParts } from './simulated-transport.js'

type TransportObserver = Pick<SimulatedTransportParts, 'onSent' | 'onAccepted'>

/** The network between nodes. Each node dials every other node, and sends on the stream that it opened. */
export class PeerNetwork {
  /** While this is true, every leadership transfer fails. */
  losesTransfers = false
  readonly #options: PeerNetworkOptions
  readonly #transports = new Map<string, SimulatedTransport>()

  constructor(options: Omit<PeerNetworkOptions, 'losesTransfers'>) {
    this.#options = { ...options, losesTransfers: () => this.losesTransfers }
  }

  createTransport(
    self: NodeId,
    disk: number,
    process: Process,
    { onSent, onAccepted }: TransportObserver,
  ): SimulatedTransport {
    const transport: SimulatedTransport = new SimulatedTransport({
      network: this.#options,
      self,
      disk,
      process,
      endpointAt: (address) => this.#transports.get(address),
      onStarted: () => this.#transports.set(peerAddressOf(self), transport),
      onStopped: () => this.gone(self),
      onSent,
      onAccepted,
      disconnect: (peer) => this.#transports.get(peerAddressOf(peer))?.links.get(self)?.broken(),
    })
    return transport
  }

  /** Call this when a node has ended or closed its streams. What it has sent stays in flight. */
  gone(id: NodeId): void {
    const address = peerAddressOf(id)
    this.#transports.get(address)?.end()
    this.#transports.delete(address)
    for (const { links } of this.#transports.values()) links.get(id)?.broken()
  }

  reset(which: () => boolean): void {
    for (const { links } of this.#transports.values())
      for (const link of links.values()) if (which()) link.broken()
  }
}
