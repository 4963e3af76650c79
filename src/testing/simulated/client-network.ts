import type { NodeId } from '../../../raft/index.js'
import { UnreachableError } from '../../client/errors.js'
import type { Connector, Link, LinkHandlers, Problem, ReadMethod, Reads } from '../../client/ports.js'
import type { Timer } from '../../platform/clock.js'
import { AttachRequest, AttachResponse } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { METHODS, type UnaryMethod } from '../../protocol/methods.js'
import type { NodePorts } from '../../server/node.js'
import type { AttachedStream } from '../../service/attached-stream.js'
import type { ConnectedClient } from '../../service/caller.js'
import type { ClientIdentity } from '../../service/client-identity.js'
import type { FrontEnd } from '../../service/front-end.js'
import { Service } from '../../service/service.js'
import { Channel, type Paths, type Weather } from './paths.js'
import { hostOf } from './peer-link.js'
import type { Process } from './process.js'
import type { Random } from './random.js'
import { type CallObserver, NO_PORTS, type Serving, toProblem } from './serving.js'
import { WatchConnection } from './watch-connection.js'
import type { SimulatedWorld } from './world.js'

export interface ClientNetworkOptions {
  readonly world: SimulatedWorld
  readonly random: Random
  readonly paths: Paths
  readonly weather: Weather
  /** Share of the frames of nodes that have to wait for room in their socket. */
  readonly fullSocketShare: number
  readonly observer: FrameObserver
  readonly access: CallObserver
  /** A client has tried a node that is not running. */
  readonly onRefused?: () => void
  /** What the credential of a client says. */
  readonly identityOf: (client: string) => ClientIdentity
}

/** Sees frames when they leave a client and when they reach it. */
export interface FrameObserver {
  sent(connection: object, frame: AttachRequest): void
  received(connection: object, frame: AttachResponse): void
}

/** A call or stream between a client and a node. */
interface ClientConnection {
  readonly client: Process
  readonly node: string
  /** According to the node. */
  readonly attached: boolean
  reset(): void
  close(): void
}

/** When a client gives up a connection that is cut off, because its pings are not answered. */
const PING_MS_MIN = 5_000
const PING_MS_MAX = 7_000
/** How long a frame may wait for room in a socket. */
const TAKING_MS_MAX = 20

/** From the moment at which a stopping node has sent its clients away until it closes their connections. */
const DRAIN_MS = 1_000
const DRAIN_LOOK_MS = 20

/** The network between clients and nodes: connections as gRPC over TCP provides them, with real frames. */
export class ClientNetwork {
  readonly #serving = new Map<string, Serving>()
  readonly #connections = new Set<ClientConnection>()

  constructor(readonly options: ClientNetworkOptions) {}

  /** What the clients of the node at this host connect to, in place of `ApiServer`. */
  apiOf(host: string, process: Process, frontEnd: FrontEnd): ReturnType<NodePorts['createApi']> {
    const randomKey = (): number => this.options.random.integer(1, Number.MAX_SAFE_INTEGER - 1)
    const service = new Service(frontEnd, randomKey, NO_PORTS)
    return {
      listen: async () => {
        this.#serving.set(host, { process, frontEnd, service })
      },
      setServing: () => undefined,
      stop: async () => {
        this.#serving.delete(host)
        frontEnd.stop()
        await this.#drained(host, process)
        this.gone(host)
      },
    }
  }

  /** For a client that arrives at the host now. */
  serving(host: string): Serving | undefined {
    const serving = this.#serving.get(host)
    if (serving === undefined) this.options.onRefused?.()
    return serving
  }

  /** The process at this host has ended, a node's or a client's: its connections are reset. */
  gone(host: string): void {
    this.#serving.delete(host)
    for (const connection of [...this.#connections]) {
      if (connection.node === host) connection.reset()
      else if (connection.client.name === host) connection.close()
    }
  }

  /** Clients that are attached to the node at this host. */
  attachedTo(host: string): number {
    return [...this.#connections].filter(({ node, attached }) => node === host && attached).length
  }

  /** Resets some connections. */
  reset(which: (client: string, node: string) => boolean): void {
    for (const connection of [...this.#connections])
      if (which(connection.client.name, connection.node)) connection.reset()
  }

  connector(client: Process): Connector {
    const open = new Set<{ close(): void }>()
    const own = <T extends AttachConnection | UnaryConnection>(it: T): T => {
      open.add(it)
      it.onOver = () => open.delete(it)
      return it
    }
    return {
      attach: (address, handlers) => {
        const connection = own(new AttachConnection(this, client, toHost(address), handlers))
        connection.dial()
        return connection
      },
      call: <M extends ReadMethod>(
        address: string,
        method: M,
        request: Reads[M]['request'],
        timeoutMs: number,
      ) =>
        new Promise<Reads[M]['response']>((resolve, reject) => {
          const settle = { resolve: resolve as (response: unknown) => void, reject }
          own(new UnaryConnection(this, client, toHost(address), settle)).ask(method, request, timeoutMs)
        }),
      watch: (address, request, signal) =>
        this.#connection(client, toHost(address), open).watch(request, signal),
      close: () => {
        for (const it of [...open]) it.close()
      },
    }
  }

  /** One unary call. Rejects with a `Problem`, after `timeoutMs` at the latest. */
  call(
    client: Process,
    address: string,
    method: UnaryMethod,
    request: unknown,
    timeoutMs: number,
  ): Promise<unknown> {
    return new Promise((resolve, reject) => {
      new UnaryConnection(this, client, toHost(address), { resolve, reject }).ask(method, request, timeoutMs)
    })
  }

  opened(connection: ClientConnection): void {
    this.#connections.add(connection)
  }

  over(connection: ClientConnection): void {
    this.#connections.delete(connection)
  }

  /** Resolves when no client is connected to this host any more, or after a moment. */
  #drained(host: string, { clock }: Process): Promise<void> {
    const endMs = clock.nowMs() + DRAIN_MS
    return new Promise((resolve) => {
      const look = (): void => {
        const isOver = ![...this.#connections].some(({ node }) => node === host) || clock.nowMs() >= endMs
        if (isOver) resolve()
        else clock.after(DRAIN_LOOK_MS, look)
      }
      look()
    })
  }

  #connection(client: Process, node: string, open: Set<{ close(): void }>): WatchConnection {
    const { world, random, paths, weather, access, identityOf } = this.options
    const connection = new WatchConnection({
      client,
      principal: identityOf(client.name),
      access,
      node,
      serving: () => this.serving(node),
      channel: (from, to) => new Channel(world, random, paths, weather, from, to),
      toProblem,
      onOver: () => {
        open.delete(connection)
        this.over(connection)
      },
    })
    open.add(connection)
    this.opened(connection)
    return connection
  }
}

/** Both ends of one Attach stream. */
class AttachConnection implements Link {
  onOver: () => void = () => undefined
  readonly #network: ClientNetwork
  readonly #handlers: LinkHandlers
  readonly #up: Channel
  readonly #down: Channel
  readonly #stopListening: () => void
  #stream: AttachedStream | undefined
  #server: Serving | undefined
  /** Frames that the node has not requested yet. */
  readonly #unread: Uint8Array[] = []
  #isReading = true
  #open = true
  #pings: Timer | undefined

  constructor(
    network: ClientNetwork,
    readonly client: Process,
    readonly node: string,
    handlers: LinkHandlers,
  ) {
    const { world, random, paths, weather } = network.options
    this.#network = network
    this.#handlers = handlers
    this.#up = new Channel(world, random, paths, weather, client.name, node)
    this.#down = new Channel(world, random, paths, weather, node, client.name)
    this.#stopListening = paths.onCut(() => this.#watch())
    network.opened(this)
  }

  /** According to the node. */
  get attached(): boolean {
    return this.#stream?.isGone === false
  }

  dial(): void {
    this.#watch()
    this.#up.send(() => {
      const server = this.#network.serving(this.node)
      if (server === undefined) return this.#end(new UnreachableError('connection refused'))
      this.#server = server
      server.process.take(() => {
        this.#stream = server.frontEnd.attach({
          connection: this.client.connection,
          principal: this.#network.options.identityOf(this.client.name),
          send: (frame, onWritten) => {
            this.#toClient(frame)
            this.#whenTaken(server.process, onWritten)
          },
          end: (refusal) => this.#end(toProblem(refusal)),
          isCrowded: false,
          hold: () => undefined,
          setReading: (isWanted) => this.#setReading(isWanted),
        })
      })
    })
  }

  send(frame: AttachRequest): void {
    if (!this.#open) return
    this.#network.options.observer.sent(this, frame)
    const bytes = AttachRequest.encode(frame).finish()
    this.#up.send(() =>
      this.#server?.process.take(() => {
        this.#unread.push(bytes)
        this.#read()
      }),
    )
  }

  /** Called by the client. The node learns of it when the packet arrives. */
  close(): void {
    if (!this.#finish()) return
    this.#down.close()
    this.#up.send(() => this.#server?.process.take(() => this.#stream?.onClosed()))
  }

  /** Frames in flight are lost. Both ends learn of it when a packet can pass. */
  reset(): void {
    const { world, random, paths, weather } = this.#network.options
    this.#up.close()
    this.#down.close()
    this.#network.over(this)
    const { process } = this.#server ?? {}
    new Channel(world, random, paths, weather, this.client.name, this.node).send(() =>
      process?.take(() => this.#stream?.onClosed()),
    )
    new Channel(world, random, paths, weather, this.node, this.client.name).send(() =>
      this.#closed(new UnreachableError('connection reset')),
    )
  }

  #setReading(isWanted: boolean): void {
    this.#isReading = isWanted
    if (isWanted) this.#server?.process.clock.soon(() => this.#read())
  }

  #read(): void {
    while (this.#isReading && this.#stream !== undefined) {
      const bytes = this.#unread.shift()
      if (bytes === undefined) return
      this.#stream.receive(bytes)
    }
  }

  /** A socket takes a frame at once or, if it is full, some time later. */
  #whenTaken(process: Process, onWritten: () => void): void {
    const { world, random, fullSocketShare } = this.#network.options
    world.plan(random.next() < 1 - fullSocketShare ? 0 : random.between(0, TAKING_MS_MAX), () =>
      process.take(onWritten),
    )
  }

  #toClient(bytes: Uint8Array): void {
    this.#down.send(() =>
      this.client.take(() => {
        if (!this.#open) return
        const frame = AttachResponse.decode(bytes)
        this.#network.options.observer.received(this, frame)
        this.#handlers.onFrame(frame)
      }),
    )
  }

  #end(problem: Problem): void {
    this.#down.send(() => this.#closed(problem))
  }

  #closed(problem: Problem): void {
    this.client.take(() => {
      if (this.#finish()) this.#handlers.onClosed(problem)
    })
  }

  #watch(): void {
    const { world, random, paths } = this.#network.options
    if (!this.#open || this.#pings !== undefined || paths.isClear(this.client.name, this.node)) return
    this.#pings = world.plan(random.between(PING_MS_MIN, PING_MS_MAX), () => {
      this.#pings = undefined
      if (!this.#open || paths.isClear(this.client.name, this.node)) return
      this.client.take(() => {
        if (!this.#open) return
        this.close()
        this.#handlers.onClosed(new UnreachableError('keepalive failed'))
      })
    })
  }

  #finish(): boolean {
    if (!this.#open) return false
    this.#open = false
    this.#pings?.cancel()
    this.#stopListening()
    this.#network.over(this)
    this.onOver()
    return true
  }
}

interface MethodCodec {
  requestSerialize(request: unknown): Buffer
  requestDeserialize(bytes: Buffer): unknown
  responseSerialize(response: unknown): Buffer
  responseDeserialize(bytes: Buffer): unknown
}

/** One unary call. */
class UnaryConnection {
  onOver: () => void = () => undefined
  readonly #network: ClientNetwork
  readonly #client: Process
  readonly #node: string
  readonly #settle: { resolve(response: unknown): void; reject(problem: Problem): void }
  #timeout: Timer | undefined
  #over = false
  #gone: (() => void) | undefined
  #onAnswer: (answer: unknown) => void = () => undefined

  constructor(network: ClientNetwork, client: Process, node: string, settle: UnaryConnection['settled']) {
    this.#network = network
    this.#client = client
    this.#node = node
    this.#settle = settle
  }

  get settled(): { resolve(response: unknown): void; reject(problem: Problem): void } {
    return this.#settle
  }

  ask(method: UnaryMethod, request: unknown, timeoutMs: number): void {
    const codec = METHODS[method] as MethodCodec
    const bytes = codec.requestSerialize(request)
    const { access, identityOf } = this.#network.options
    const principal = identityOf(this.#client.name)
    this.#onAnswer = access.called(principal, method, request)
    this.#timeout = this.#client.clock.after(timeoutMs, () =>
      this.#reject(new UnreachableError(`no reply within ${timeoutMs} ms`)),
    )
    this.#channel(this.#client.name, this.#node).send(() => {
      const server = this.#network.serving(this.#node)
      if (server === undefined) return this.#answer(() => this.#reject(new UnreachableError('refused')))
      server.process.take(() => {
        const caller: ConnectedClient = {
          connection: this.#client.connection,
          principal,
          remainingMs: timeoutMs,
          onGone: (action) => {
            this.#gone = () => server.process.take(action)
          },
        }
        server.service
          .call(method, () => codec.requestDeserialize(bytes) as never, caller)
          .then(
            (response) => this.#answer(() => this.#resolve(codec.responseDeserialize(response))),
            (error: unknown) => this.#answer(() => this.#reject(toProblem(error))),
          )
      })
    })
  }

  /** As gRPC does it: streams get no further frames, calls still settle. */
  close(): void {
    this.#reject(new UnreachableError('the connector was closed'))
  }

  #answer(action: () => void): void {
    this.#channel(this.#node, this.#client.name).send(() => this.#client.take(action))
  }

  #resolve(response: unknown): void {
    if (!this.#finish()) return
    this.#onAnswer(response)
    this.#settle.resolve(response)
  }

  #reject(problem: Problem): void {
    if (!this.#finish()) return
    this.#onAnswer(problem)
    this.#settle.reject(problem)
  }

  #finish(): boolean {
    if (this.#over) return false
    this.#over = true
    this.#timeout?.cancel()
    this.#gone?.()
    this.onOver()
    return true
  }

  #channel(from: string, to: string): Channel {
    const { world, random, paths, weather } = this.#network.options
    return new Channel(world, random, paths, weather, from, to)
  }
}

export function addressOf(id: NodeId): string {
  return `${hostOf(id)}:7001`
}

function toHost(address: string): string {
  return address.slice(0, address.indexOf(':'))
}
