import { UnreachableError } from '../../client/errors.js'
import type { Problem } from '../../client/ports.js'
import type { CallOpening, RelayedCall } from '../../gateway/admission/relayed-call.js'
import type { Timer } from '../../platform/clock.js'
import type { ClientIdentity } from '../../service/access/client-identity.js'
import { Channel, type Paths, type Weather } from './paths.js'
import type { Process } from './process.js'
import type { Random } from './random.js'
import { type Serving, toProblem } from './serving.js'
import type { SimulatedWorld } from './world.js'

/** What the calls of a network share. */
export interface CallNetwork {
  readonly world: SimulatedWorld
  readonly random: Random
  readonly paths: Paths
  readonly weather: Weather
  /** Share of the frames of nodes that have to wait for room in their socket. */
  readonly fullSocketShare: number
  /** What the credential of a client says. */
  readonly identityOf: (client: string) => ClientIdentity
  /** Undefined while no node runs at the host. */
  readonly serving: (host: string) => Serving | undefined
  /** The calls in progress. */
  readonly calls: Set<SimulatedCall>
}

/** Both are called in the process of the client, and neither after `close`. */
export interface CallOutcomes {
  readonly onResponse: (response: Buffer) => void
  readonly onClosed: (problem: Problem) => void
}

/** When a client gives up a connection that is cut off, because its pings are not answered. */
const PING_MS_MIN = 5_000
const PING_MS_MAX = 7_000
/** How long a frame may wait for room in a socket. */
const TAKING_MS_MAX = 20

/** Both ends of one call or stream between a client and a node, with real messages, as TCP carries them. */
export class SimulatedCall {
  readonly client: Process
  readonly node: string
  /** Whether it is an `Attach` stream that the node serves. */
  #isAttached = false
  readonly #network: CallNetwork
  readonly #outcomes: CallOutcomes
  readonly #up: Channel
  readonly #down: Channel
  readonly #stopListening: () => void
  #server: Process | undefined
  #relayed: RelayedCall | undefined
  #pings: Timer | undefined
  #isOpen = true

  constructor(
    network: CallNetwork,
    client: Process,
    node: string,
    opening: Omit<CallOpening, 'authorization'>,
    outcomes: CallOutcomes,
  ) {
    this.client = client
    this.node = node
    this.#network = network
    this.#outcomes = outcomes
    this.#up = this.#channel(client.name, node)
    this.#down = this.#channel(node, client.name)
    this.#stopListening = network.paths.onCut(() => this.#ping())
    network.calls.add(this)
    this.#ping()
    const identity = network.identityOf(client.name)
    this.#up.send(() => this.#arrive(identity, { ...opening, authorization: '' }))
  }

  send(request: Uint8Array): void {
    if (this.#isOpen) this.#toNode(this.#up, (relayed) => relayed.send(request))
  }

  /** Asks for the next response of a streaming call. */
  resume(): void {
    if (this.#isOpen) this.#toNode(this.#up, (relayed) => relayed.resume())
  }

  /** Called by the client. The node learns of it when the packet arrives. */
  close(): void {
    if (!this.#finish()) return
    this.#down.close()
    this.#cancelOver(this.#up)
  }

  /** Frames in flight are lost. Both ends learn of it when a packet can pass. */
  reset(): void {
    this.#up.close()
    this.#down.close()
    this.#network.calls.delete(this)
    this.#cancelOver(this.#channel(this.client.name, this.node))
    this.#end(new UnreachableError('connection reset'), this.#channel(this.node, this.client.name))
  }

  #arrive(identity: ClientIdentity, opening: CallOpening): void {
    const serving = this.#network.serving(this.node)
    if (serving === undefined) return this.#end(new UnreachableError('connection refused'))
    this.#server = serving.process
    serving.process.take(() => {
      this.#isAttached = opening.method === 'attach'
      this.#relayed = serving.open(this.client.name, identity, opening, {
        onResponse: (response) => this.#toClient(response),
        onEnd: (refusal) => {
          this.#isAttached = false
          this.#end(toProblem(refusal))
        },
      })
    })
  }

  #toNode(channel: Channel, action: (relayed: RelayedCall) => void): void {
    channel.send(() => this.#server?.take(() => action(this.#relayed!)))
  }

  #cancelOver(channel: Channel): void {
    this.#toNode(channel, (relayed) => {
      this.#isAttached = false
      relayed.cancel()
    })
  }

  /** A socket takes a frame at once or, if it is full, some time later. */
  #toClient(response: Buffer): void {
    const { world, random, fullSocketShare } = this.#network
    this.#down.send(() => this.client.take(() => this.#isOpen && this.#outcomes.onResponse(response)))
    if (!this.#isAttached || random.next() >= fullSocketShare) return
    this.#relayed!.pause()
    world.plan(random.between(0, TAKING_MS_MAX), () => this.#server!.take(() => this.#relayed!.resume()))
  }

  #end(problem: Problem, channel = this.#down): void {
    channel.send(() => this.client.take(() => this.#finish() && this.#outcomes.onClosed(problem)))
  }

  #ping(): void {
    const { world, random, paths } = this.#network
    if (!this.#isOpen || this.#pings !== undefined || paths.isClear(this.client.name, this.node)) return
    this.#pings = world.plan(random.between(PING_MS_MIN, PING_MS_MAX), () => {
      this.#pings = undefined
      if (paths.isClear(this.client.name, this.node)) return
      this.client.take(() => {
        if (!this.#isOpen) return
        this.close()
        this.#outcomes.onClosed(new UnreachableError('keepalive failed'))
      })
    })
  }

  #finish(): boolean {
    if (!this.#isOpen) return false
    this.#isOpen = false
    this.#pings?.cancel()
    this.#stopListening()
    this.#network.calls.delete(this)
    return true
  }

  #channel(from: string, to: string): Channel {
    const { world, random, paths, weather } = this.#network
    return new Channel(world, random, paths, weather, from, to)
  }
}
