import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseAddress } from '../../src/platform/net/address.js'

const HOST = '127.0.0.1'

/** The direction of the data: from the client to the target, or back. */
export type Direction = 'forward' | 'back'

/**
 * A network link that can fail: forwards connections to `address` to `target`, through real sockets on this machine.
 *
 * `cut` acts like a network that drops all packets: connections stay open, and new ones are accepted but not forwarded.
 * Data that was sent meanwhile arrives after `heal`, as TCP would retransmit it.
 */
export class TcpProxy implements AsyncDisposable {
  /** 'host:port' to connect to. */
  readonly address: string
  /** 'host:port' of the server. Must be set before the first connection. */
  target = ''
  /** The latency of the link, in ms. */
  readonly delayMs: Record<Direction, number> = { forward: 0, back: 0 }
  /** As a load balancer: if there are any, new connections go to these in turn, and not to `target`. */
  targets: readonly string[] = []
  /** Chooses the target of a new connection, if it returns one. */
  route: ((client: Socket) => string | undefined) | undefined
  /** New connections are reset when they have carried nothing for this long; 0: never. */
  idleMsMax = 0
  /** Connections so far. */
  accepted = 0
  readonly #server: Server
  readonly #sockets = new Set<Socket>()
  readonly #gates = { forward: new Gate(), back: new Gate() }
  #refusing = false

  private constructor(server: Server) {
    this.#server = server
    this.address = `${HOST}:${(server.address() as AddressInfo).port}`
    server.on('connection', (socket) => this.#accept(socket))
  }

  static async listen(target = ''): Promise<TcpProxy> {
    const server = createServer({ allowHalfOpen: true })
    server.listen(0, HOST)
    await once(server, 'listening')
    const proxy = new TcpProxy(server)
    proxy.target = target
    return proxy
  }

  /** Drops data in these directions, or in both. */
  cut(...directions: Direction[]): void {
    for (const direction of directions.length === 0 ? (['forward', 'back'] as const) : directions)
      this.#gates[direction].close()
  }

  /** Resets all connections, and each new one at once. */
  refuse(): void {
    this.#refusing = true
    for (const socket of this.#sockets) socket.resetAndDestroy()
  }

  heal(): void {
    this.#refusing = false
    this.#gates.forward.open()
    this.#gates.back.open()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    this.#server.close()
    await once(this.#server, 'close')
  }

  async #accept(client: Socket): Promise<void> {
    this.#track(client)
    const inTurn = this.targets[this.accepted++ % this.targets.length]
    const target = this.route?.(client) ?? inTurn
    client.setTimeout(this.idleMsMax, () => client.resetAndDestroy())
    if (this.#refusing) client.resetAndDestroy()
    await this.#gates.forward.opened
    const { host, port } = parseAddress(target ?? this.target)!
    const server = this.#track(connect({ host, port, allowHalfOpen: true, noDelay: true }))
    this.#forward('forward', client, server)
    this.#forward('back', server, client)
  }

  #track(socket: Socket): Socket {
    this.#sockets.add(socket)
    // An error is followed by 'close', which is forwarded.
    socket.on('error', () => {})
    socket.on('close', () => this.#sockets.delete(socket))
    return socket.setNoDelay()
  }

  /** Forwards data in order, after the latency, and only while the gate is open. */
  #forward(direction: Direction, from: Socket, to: Socket): void {
    let arrived = Promise.resolve()
    const then = (action: () => void): void => {
      const dueMs = performance.now() + this.delayMs[direction]
      arrived = arrived.then(async () => {
        // A timer can fire a fraction of a millisecond early.
        while (performance.now() < dueMs) await sleep(dueMs - performance.now(), undefined, { ref: false })
        await this.#gates[direction].opened
        action()
      })
    }
    from.on('data', (chunk) => then(() => void (to.writable && to.write(chunk))))
    from.on('end', () => then(() => void to.end()))
    from.on('close', (broken) => then(() => void (broken && to.resetAndDestroy())))
  }
}

class Gate {
  #opened: PromiseWithResolver | undefined

  /** Resolves when the gate is open; undefined if it is. */
  get opened(): Promise<void> | undefined {
    return this.#opened?.promise
  }

  close(): void {
    this.#opened ??= withResolver()
  }

  open(): void {
    this.#opened?.resolve()
    this.#opened = undefined
  }
}

interface PromiseWithResolver {
  readonly promise: Promise<void>
  readonly resolve: () => void
}

function withResolver(): PromiseWithResolver {
  let resolve = (): void => undefined
  const promise = new Promise<void>((settle) => {
    resolve = settle
  })
  return { promise, resolve }
}
