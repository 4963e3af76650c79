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
   * If set, items are lost, duplicated and reordered, and may arrive after their stream or process has ended.
   * That is worse than the real transport, which delivers as TCP does.
   */
  readonly wild: WildNetwork | undefined
  /** Changes an item in transit, for tests that inject a defect. */
  readonly tamper: (item: PeerItem) => PeerItem
  /** The certificate that a node shows to a new connection. Without this, peers use no TLS. */
  readonly certificateOf?: (node: NodeId) => PeerCertificate
  /** True while leadership transfers fail, because `timeout_now` messages are dropped. */
  readonly losesTransfers: () => boolean
}

/** The fraction of items that suffer each fault. */
export interface WildNetwork {
  lost: number
  doubled: number
  /** The fraction that arrives many seconds late. */
  belated: number
}

export interface PeerEndpoint {
  readonly self: NodeId
  readonly process: Process
  /**
   * Called when a node connects. Returns the refusal, if any. For an accepted node, `left` is called when its
   * stream ends.
   */
  connecting(hello: Uint8Array, certificate: PeerCertificate | undefined): HelloRefusal | undefined
  /**
   * Called when a peer's stream ends. `hello` identifies the stream, because the peer may have reconnected
   * already.
   */
  left(peer: NodeId, hello: Uint8Array): void
  receive(from: NodeId, items: Uint8Array): void
}

export interface PeerLinkParts {
  readonly network: PeerNetworkOptions
  readonly from: NodeId
  readonly to: NodeId
  readonly address: string
  /** The sender's process. */
  readonly process: Process
  readonly handlers: PeerHandlers
  /** Builds the hello for each connection attempt. */
  readonly hello: () => Uint8Array
  readonly trusts: (certificate: PeerCertificate) => boolean
  /** Returns the endpoint that currently listens at the address. */
  readonly endpointAt: (address: string) => PeerEndpoint | undefined
}

const BELATED_MS_MAX = 20_000
const REDIAL_MS_MIN = 50
const REDIAL_MS_MAX = 1_000
/** The range of time after which unanswered pings close a stream. */
const PING_MS_MIN = 5_000
const PING_MS_MAX = 10_000

/** The connection from one node to another: dials until it is accepted, and then carries items. */
export class SimulatedPeerLink implements OutboundLink {
  readonly #parts: PeerLinkParts
  #channel: Channel | undefined
  #hello: Uint8Array | undefined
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

  /** Resets the stream. The sender learns of it once a packet can reach it. */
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

  /** Closes the link from the sender's side. Items in flight still arrive. */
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

  /** Tries to connect, which succeeds only if both processes are awake. */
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

  /** Called after each cut. If this link stays cut until its pings time out, it closes and redials. */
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
      // Once the faults have ended, drop belated items, so that a former leader's messages do not delay the
      // next election.
      if (belated > 0 && wild?.belated === 0) return
      if (paths.isOpen(...this.#hosts)) this.#arrive(bytes)
    })
  }

  #arrive(bytes: Uint8Array): void {
    const { from, to, address, endpointAt } = this.#parts
    const endpoint = endpointAt(address)
    // Check the id, because a node's next incarnation has the same address.
    if (endpoint?.self === to) endpoint.process.take(() => endpoint.receive(from, bytes))
  }

  #isClear(): boolean {
    return this.#parts.network.paths.isClear(...this.#hosts)
  }

  get #hosts(): readonly [from: string, to: string] {
    return [hostOf(this.#parts.from), hostOf(this.#parts.to)]
  }
}

/** Returns the host name, which all incarnations of a node share. */
export function hostOf(id: NodeId): string {
  return `n${numberOf(id)}`
}
