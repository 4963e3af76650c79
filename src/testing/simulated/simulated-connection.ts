import type {
  CallHeader,
  CallReceiver,
  CallTransport,
  TransportCall,
} from '../../client/connection/transport.js'
import { RefusedError, UnreachableError } from '../../client/errors.js'
import type { ClientConnection } from '../../gateway/admission/client-connection.js'
import type { RelayedCall } from '../../gateway/admission/relayed-call.js'
import type { Timer } from '../../platform/clock.js'
import type { ClientIdentity } from '../../service/access/client-identity.js'
import { Channel, type Paths, type Weather } from './paths.js'
import type { Process } from './process.js'
import type { Random } from './random.js'
import type { Serving } from './serving.js'
import type { SimulatedWorld } from './world.js'

export interface ConnectionNetwork {
  readonly world: SimulatedWorld
  readonly random: Random
  readonly paths: Paths
  readonly weather: Weather
  /** The fraction of a node's frames that must wait for room in the socket. */
  readonly fullSocketShare: number
  /** Returns the identity that a client's credential proves. */
  readonly identityOf: (client: string) => ClientIdentity
  readonly observe?: (identity: ClientIdentity, method: string) => CallObserver
  /** Undefined while no node runs at the host. */
  readonly serving: (host: string) => Serving | undefined
  readonly connections: Set<SimulatedConnection>
}

/** Sees the requests of one call as they leave the client, and the responses as they reach it. */
export interface CallObserver extends CallReceiver {
  onRequest(request: Uint8Array): void
}

/** These callbacks run in the client's process, and never after `close`. */
interface ConnectionOutcomes {
  readonly onConnected: () => void
  readonly onBroken: (problem: UnreachableError) => void
}

/** The range of time after which unanswered pings make a client drop a connection. */
const PING_MS_MIN = 5_000
const PING_MS_MAX = 7_000
const TAKING_MS_MAX = 20

/** Both ends of a connection between a client and a node. It carries real messages, as TCP would. */
export class SimulatedConnection implements CallTransport {
  readonly isDirect = true
  readonly client: Process
  readonly node: string
  isIdle = false
  readonly #network: ConnectionNetwork
  readonly #outcomes: ConnectionOutcomes
  readonly #identity: ClientIdentity
  readonly #up: Channel
  readonly #down: Channel
  readonly #stopListening: () => void
  #server: Process | undefined
  #accepted: ClientConnection | undefined
  #pings: Timer | undefined
  #isOpen = true

  constructor(network: ConnectionNetwork, client: Process, node: string, outcomes: ConnectionOutcomes) {
    this.client = client
    this.node = node
    this.#network = network
    this.#outcomes = outcomes
    this.#identity = network.identityOf(client.name)
    this.#up = this.#channel(client.name, node)
    this.#down = this.#channel(node, client.name)
    this.#stopListening = network.paths.onCut(() => this.#ping())
    network.connections.add(this)
    this.#ping()
    this.#up.send(() => this.#arrive())
  }

  open(header: CallHeader, receiver: CallReceiver): TransportCall {
    const observer = this.#network.observe?.(this.#identity, header.method)
    let receivers = observer === undefined ? [receiver] : [observer, receiver]
    const deliver = (action: (to: CallReceiver) => void): void =>
      this.#toClient(() => receivers.forEach(action))
    let relayed: RelayedCall
    if (header.request !== undefined) observer?.onRequest(header.request)
    this.#toNode(() => {
      relayed = this.#accepted!.open(header, {
        onResponse: (response) => {
          deliver((to) => to.onResponse(response))
          if (header.method === 'attach') this.#sometimesPause(relayed)
        },
        onEnd: (refusal) =>
          deliver((to) => to.onEnd(refusal && new RefusedError(refusal.code, refusal.message))),
      })
    })
    return {
      send: (request) => {
        observer?.onRequest(request)
        this.#toNode(() => relayed.send(request))
      },
      resume: () => this.#toNode(() => relayed.resume()),
      cancel: () => {
        receivers = []
        this.#toNode(() => relayed.cancel())
      },
    }
  }

  setIdle(isIdle: boolean): void {
    this.isIdle = isIdle
  }

  /** Closes the client's end. The node learns of it when the packet arrives. */
  close(): void {
    if (!this.#isOpen) return
    this.#isOpen = false
    this.#pings?.cancel()
    this.#stopListening()
    this.#network.connections.delete(this)
    this.#down.close()
    this.#toNode(() => this.#accepted!.close())
  }

  /** Resets the connection, and drops the frames in flight. Both ends learn of it once a packet can pass. */
  reset(): void {
    this.#up.close()
    this.#down.close()
    this.#network.connections.delete(this)
    this.#toNode(() => this.#accepted!.close(), this.#channel(this.client.name, this.node))
    this.#toClient(() => this.#break('connection reset'), this.#channel(this.node, this.client.name))
  }

  #arrive(): void {
    const serving = this.#network.serving(this.node)
    if (serving === undefined) return this.#toClient(() => this.#break('connection refused'))
    this.#server = serving.process
    serving.process.take(() => {
      this.#accepted = serving.accept(this.client.name, this.#identity)
      this.#toClient(this.#outcomes.onConnected)
    })
  }

  #toNode(action: () => void, channel = this.#up): void {
    channel.send(() => this.#server?.take(action))
  }

  #toClient(action: () => void, channel = this.#down): void {
    channel.send(() => this.client.take(() => this.#isOpen && action()))
  }

  /** Simulates a full socket by occasionally pausing the stream. */
  #sometimesPause(stream: RelayedCall): void {
    const { world, random, fullSocketShare } = this.#network
    if (!random.chance(fullSocketShare)) return
    stream.pause()
    world.plan(random.between(0, TAKING_MS_MAX), () => this.#server!.take(() => stream.resume()))
  }

  #break(problem: string): void {
    this.close()
    this.#outcomes.onBroken(new UnreachableError(problem))
  }

  #ping(): void {
    const { world, random, paths } = this.#network
    if (this.#pings !== undefined || paths.isClear(this.client.name, this.node)) return
    this.#pings = world.plan(random.between(PING_MS_MIN, PING_MS_MAX), () => {
      this.#pings = undefined
      if (paths.isClear(this.client.name, this.node)) return
      this.client.take(() => this.#isOpen && this.#break('keepalive failed'))
    })
  }

  #channel(from: string, to: string): Channel {
    const { world, random, paths, weather } = this.#network
    return new Channel(world, random, paths, weather, from, to)
  }
}
