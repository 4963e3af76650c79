import type { NodeId } from '../../../raft/index.js'
import type { PeerNetworkOptions } from './peer-link.js'
import type { Process } from './process.js'
import { peerAddressOf, SimulatedTransport, type SimulatedTransportParts } from './simulated-transport.js'

type TransportObserver = Pick<SimulatedTransportParts, 'onSent' | 'onAccepted'>

/** The network between nodes: each node dials each other one, and sends on the stream that it opened. */
export class PeerNetwork {
  /** Every transfer of leadership fails. */
  losesTransfers = false
  readonly #options: PeerNetworkOptions
  /** The processes that listen, by address. */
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

  /** The process has ended, or has closed its streams. What it has sent is still in flight. */
  gone(id: NodeId): void {
    const address = peerAddressOf(id)
    this.#transports.get(address)?.end()
    this.#transports.delete(address)
    for (const { links } of this.#transports.values()) links.get(id)?.broken()
  }

  /** Resets some streams. */
  reset(which: () => boolean): void {
    for (const { links } of this.#transports.values())
      for (const link of links.values()) if (which()) link.broken()
  }
}
