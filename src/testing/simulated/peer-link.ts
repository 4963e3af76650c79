import type { NodeId } from '../../../raft/index.js'
import { encodeItems } from '../../cluster/transport/codec.js'
import type { HelloRefusal } from '../../cluster/transport/hello.js'
import type { PeerHandlers } from '../../cluster/transport/index.js'
import type { PeerCertificate } from '../../cluster/transport/peer-certificate.js'
import type { OutboundLink } from '../../cluster/transport/peer-table.js'
import type { Timer } from '../../platform/clock.js'
import { numberOf } from '../../platform/member-id.js'
import type { PeerItem } from '../../replica/ports/transport.js'
import { Channel, latencyMs, type Paths, type Weather } from './paths.js'
import type { Process } from './process.js'
import type { Random } from './random.js'
import type { SimulatedWorld } from './world.js'

export interface PeerNetworkOptions {
  readonly world: SimulatedWorld
  readonly random: Random
  readonly paths: Paths
  readonly weather: Weather
  /**
   * Worse than the port promises: items are lost, duplicated, reordered, and arrive after streams and processes have ended.
   * Otherwise they are delivered as by TCP.
   */
  readonly wild: WildNetwork | undefined
  /** For tests that inject a defect: changes an item on its way. */
  readonly tamper: (item: PeerItem) => PeerItem
  /** The certificate that a node shows to a new connection. Without this, peers use no TLS. */
  readonly certificateOf?: (node: NodeId) => PeerCertificate
  /** Whether every transfer of leadership fails now: the transferee is not notified. */
  readonly losesTransfers: () => boolean
}

/** Shares of items. */
export interface WildNetwork {
  lost: number
  doubled: number
  /** Arrive many seconds later. */
  belated: number
}

/** Where a process accepts its peers. */
export interface PeerEndpoint {
  readonly self: NodeId
  readonly process: Process
  /** A node connects. Returns why it is refused. If it is accepted, `left` follows when its stream ends. */
  connecting(hello: Uint8Array, certificate: PeerCertificate | undefined): HelloRefusal | undefined
  /** With the hello of that stream: the peer may have connected again before. */
  left(peer: NodeId, hello: Uint8Array): void
  receive(from: NodeId, items: Uint8Array): void
}

export interface PeerLinkParts {
  readonly network: PeerNetworkOptions
  readonly from: NodeId
  readonly to: NodeId
  readonly address: string
  /** Of the sender. */
  readonly process: Process
  readonly handlers: PeerHandlers
  /** Called for each attempt. */
  readonly hello: () => Uint8Array
  /** Whether the sender accepts this certificate from the other end. */
  readonly trusts: (certificate: PeerCertificate) => boolean
  /** The process that listens at the address now. */
  readonly endpointAt: (address: string) => PeerEndpoint | undefined
}

const BELATED_MS_MAX = 20_000
const REDIAL_MS_MIN = 50
const REDIAL_MS_MAX = 1_000
/** When a stream that is cut off is given up, because its pings are not answered. */
const PING_MS_MIN = 5_000
const PING_MS_MAX = 10_000

/** The connection from one node to another: dials until it is accepted, and then carries items. */
export class SimulatedPeerLink implements OutboundLink {
  readonly #parts: PeerLinkParts
  #channel: Channel | undefined
  /** The hello that opened the channel. */
  #hello: Uint8Array | undefined
  /** What the other end showed then. */
  #certificate: PeerCertificate | undefined
  #ended = false
  #retry: Timer | undefined
  #pings: Timer | undefined
  readonly #stopListening: () => void

  constructor(parts: PeerLinkParts) {
    this.#parts = parts
    this.#stopListening = parts.network.paths.onCut(() => this.#watch())
    this.#dial()
  }

  get connected(): boolean {
    return this.#channel !== undefined
  }

  get isTrusted(): boolean {
    return this.#certificate === undefined || this.#parts.trusts(this.#certificate)
  }

  adopt(address: string): boolean {
    return address === this.#parts.address
  }

  dialNow(): void {
    if (this.#retry === undefined) return
    this.#retry.cancel()
    this.#dial()
  }

  send(item: PeerItem): void {
    if (this.#channel === undefined || this.#ended) return
    const { wild, random, tamper, losesTransfers } = this.#parts.network
    if (item.kind === 'raft' && item.message.kind === 'timeout_now' && losesTransfers()) return
    const bytes = encodeItems([tamper(item)])
    if (wild === undefined) this.#channel.send(() => this.#arrive(bytes))
    else if (!random.chance(wild.lost)) {
      this.#sendWild(bytes)
      if (random.chance(wild.doubled)) this.#sendWild(bytes)
    }
  }

  /** The stream is reset; both sides learn of it when a packet can pass. */
  broken(): void {
    if (this.#channel === undefined) return
    this.#close()
    const { paths, world, weather, random } = this.#parts.network
    const [sender, receiver] = this.#hosts
    const notify = (): void => {
      world.plan(latencyMs(weather, random), () => {
        this.#disconnected()
        this.#redial()
      })
    }
    if (paths.isOpen(receiver, sender)) notify()
    else paths.whenOpen(receiver, sender, notify)
  }

  /** The sender closes it, or has ended. What is in flight still arrives. */
  stop(): void {
    this.#ended = true
    this.#retry?.cancel()
    this.#pings?.cancel()
    this.#stopListening()
    this.#channel?.send(() => this.#left())
  }

  #close(): void {
    this.#channel?.close()
    this.#channel = undefined
    this.#left()
  }

  #left(): void {
    const { from, address, endpointAt } = this.#parts
    const endpoint = endpointAt(address)
    const hello = this.#hello
    if (hello !== undefined) endpoint?.process.take(() => endpoint.left(from, hello))
  }

  #disconnected(): void {
    const { process, handlers, to } = this.#parts
    if (!this.#ended) process.take(() => handlers.onDisconnected(to))
  }

  /** A stopped process sends no hello, and does not reply to any. */
  #dial(): void {
    const { network, process, handlers, from, to, address, hello, endpointAt } = this.#parts
    const { world, weather, random, paths } = network
    const sentHello = hello()
    this.#retry = undefined
    world.plan(latencyMs(weather, random), () => {
      if (this.#ended || this.#channel !== undefined) return
      const endpoint = endpointAt(address)
      const isReached = endpoint?.process.awake && process.awake && this.#isClear()
      if (!isReached) return this.#redial()
      this.#certificate = network.certificateOf?.(endpoint.self)
      if (!this.isTrusted) return this.#redial()
      const refused = endpoint.connecting(sentHello, network.certificateOf?.(from))
      if (refused !== undefined) {
        this.#redial()
        if (refused.fenceReason !== undefined) handlers.onFencedOff(to, refused.reason, refused.fenceReason)
        return
      }
      this.#hello = sentHello
      this.#channel = new Channel(world, random, paths, weather, ...this.#hosts)
      handlers.onConnected(to)
    })
  }

  #redial(): void {
    if (this.#ended) return
    const { world, random } = this.#parts.network
    this.#retry = world.plan(random.between(REDIAL_MS_MIN, REDIAL_MS_MAX), () => this.#dial())
  }

  /** Something was cut. If it is this link, and lasts, its pings will notice. */
  #watch(): void {
    if (this.#channel === undefined || this.#pings !== undefined || this.#isClear()) return
    const { world, random } = this.#parts.network
    const channel = this.#channel
    this.#pings = world.plan(random.between(PING_MS_MIN, PING_MS_MAX), () => {
      this.#pings = undefined
      if (this.#channel !== channel || this.#isClear()) return
      this.#close()
      this.#disconnected()
      this.#redial()
    })
  }

  #sendWild(bytes: Uint8Array): void {
    const { world, weather, random, paths, wild } = this.#parts.network
    const belated = random.chance(wild?.belated ?? 0) ? random.between(0, BELATED_MS_MAX) : 0
    world.plan(belated + latencyMs(weather, random), () => {
      // After the faults, late messages of a former leader must not delay the next election.
      if (belated > 0 && wild?.belated === 0) return
      if (paths.isOpen(...this.#hosts)) this.#arrive(bytes)
    })
  }

  #arrive(bytes: Uint8Array): void {
    const { from, to, address, endpointAt } = this.#parts
    const endpoint = endpointAt(address)
    // The next incarnation of a node has the same address.
    if (endpoint?.self === to) endpoint.process.take(() => endpoint.receive(from, bytes))
  }

  #isClear(): boolean {
    return this.#parts.network.paths.isClear(...this.#hosts)
  }

  get #hosts(): readonly [from: string, to: string] {
    return [hostOf(this.#parts.from), hostOf(this.#parts.to)]
  }
}

/** The same for all incarnations of a node. */
export function hostOf(id: NodeId): string {
  return `n${numberOf(id)}`
}
