import type { Server, Socket } from 'node:net'
import { createServer, type TLSSocket, type Server as TlsServer } from 'node:tls'
import type { Clock, Timer } from '../clock.js'
import type { LineLogger } from '../log/logger.js'
import type { CredentialFiles, Credentials } from '../tls/credential-files.js'
import { tlsOptionsOf } from '../tls/tls-options.js'
import { AcceptedConnection, type ConnectionLimits } from './accepted-connection.js'
import { HandshakeQueue } from './handshake-queue.js'
import { listenAt } from './listen.js'

export interface ConnectionFigures {
  readonly connections: number
  readonly connectionsMax: number
  readonly connectionsPerAddressMax: number
  readonly bufferedBytes: number
  readonly bufferedBytesMax: number
  readonly bufferedBytesPerConnectionMax: number
  /**
   * Totals since startup: connections that were not accepted, and connections closed for exceeding a limit.
   */
  readonly connectionsRefused: number
  readonly connectionsClosed: number
}

export interface ListenerTls {
  /** This node's certificates, which are reloaded when they change. */
  readonly files: CredentialFiles
  /** The ALPN protocols, in order of preference. */
  readonly protocols?: readonly string[]
  readonly isCertificateOptional: boolean
  /** Called just before a handshake. To refuse the connection, it must call `refuse` and return false. */
  readonly admitsHandshake?: (connection: AcceptedConnection) => boolean
}

export interface ListenerOptions {
  /** Who connects to this port, such as "clients". It appears in messages. */
  readonly listensFor: string
  readonly limits: ConnectionLimits
  readonly tls: ListenerTls | undefined
  readonly clock: Pick<Clock, 'nowMs' | 'after'>
  readonly logger: LineLogger
  /**
   * Called for each new connection, after the TLS handshake if any. The listener handles socket errors, and
   * 'close' follows them.
   */
  readonly onConnection: (connection: AcceptedConnection) => void
}

const SWEEP_MS = 1_000
/**
 * The periodic check of the limits (the sweep) runs early once buffers have grown by this fraction of their
 * limit, so that they cannot fill the memory in between.
 */
const SWEEP_PART = 1 / 16
const HANDSHAKE_MS = 10_000
/** How long a refused connection stays open, so that the client can read the reason. */
const LINGER_MS = 1_000

/**
 * A TCP or TLS port with limits. When it is full, a new connection replaces the one that has been idle for
 * longest, or is refused if none is idle.
 */
export class Listener {
  readonly #options: ListenerOptions
  readonly #byKey = new Map<string, AcceptedConnection>()
  /** The listeners that share limits, including this one. */
  #group: Listener[] = [this]
  /** Counts the connections from each address, over all ports of the group. */
  #countByAddress = new Map<string, number>()
  /** Why connections were refused or closed since the last sweep, with the address of the last one. */
  readonly #reasons = new Map<string, { count: number; address: string | undefined }>()
  /**
   * The address of the socket that closed last. It is logged for a rejected certificate, whose socket has
   * already closed and lost its address.
   */
  #lastClosedAddress: string | undefined
  readonly #handshakes = new HandshakeQueue()
  #tls: { readonly server: TlsServer; credentials: Credentials } | undefined
  #servers: readonly Server[] = []
  #sweep: Timer | undefined
  /** The bytes added to buffers since the last sweep. */
  #addedBytes = 0
  #refused = 0
  #closed = 0

  constructor(options: ListenerOptions) {
    this.#options = options
  }

  get connections(): Iterable<AcceptedConnection> {
    return this.#byKey.values()
  }

  /** Makes both ports count toward the same limits and figures. Call this before `listen`. */
  shareLimitsWith(other: Listener): void {
    this.#group = other.#group
    this.#group.push(this)
    this.#countByAddress = other.#countByAddress
  }

  get figures(): ConnectionFigures {
    const { connectionsMax, connectionsPerAddressMax, bufferedBytesMax, bufferedBytesPerConnectionMax } =
      this.#options.limits
    return {
      connections: this.#total((port) => port.#byKey.size),
      connectionsMax,
      connectionsPerAddressMax,
      bufferedBytes: this.#bufferedBytes(),
      bufferedBytesMax,
      bufferedBytesPerConnectionMax,
      connectionsRefused: this.#total((port) => port.#refused),
      connectionsClosed: this.#total((port) => port.#closed),
    }
  }

  /** Rejects with a `ListenError`. */
  async listen(address: string): Promise<void> {
    this.#servers = await listenAt(address, this.#options.listensFor, (socket) => this.#accept(socket))
    // An error here means that an accept failed, for example for lack of memory. The server keeps listening.
    for (const server of this.#servers) server.on('error', ({ message }) => this.#count(message, undefined))
  }

  /**
   * Stops accepting connections, and asks the open ones to end. Any that remain after `withinMs` are closed.
   */
  async drain(withinMs: number): Promise<void> {
    this.#stopListening()
    const closed = [...this.connections].map(
      (connection) => new Promise((resolve) => connection.socket.once('close', resolve)),
    )
    const timer = this.#options.clock.after(withinMs, () => this.close())
    for (const connection of [...this.connections]) connection.onDrain()
    await Promise.all(closed)
    timer.cancel()
    this.close()
  }

  close(): void {
    this.#stopListening()
    this.#sweep?.cancel()
    this.#sweep = undefined
    for (const { socket } of this.connections) socket.destroy()
  }

  #stopListening(): void {
    for (const server of this.#servers) server.close()
    this.#servers = []
  }

  #accept(socket: Socket): void {
    const { clock, tls, onConnection } = this.#options
    socket.on('error', () => undefined)
    // A socket without an address is closed already.
    if (socket.remoteAddress === undefined) return void socket.destroy()
    const connection: AcceptedConnection = new AcceptedConnection(socket, clock, {
      cut: (reason) => this.#cut(connection, reason),
      refuse: (reason, lastBytes) => this.#refuse(connection, reason, lastBytes),
      onBuffered: this.#onBuffered,
    })
    const { key, address } = connection
    this.#sweep ??= this.#sweepAfter(SWEEP_MS)
    // Refuse a duplicate key too. It occurs if a client connects from one source port to two addresses of
    // this machine.
    if (this.#byKey.has(key) || !this.#makeRoom(address)) {
      this.#refused++
      return void socket.destroy()
    }
    this.#byKey.set(key, connection)
    this.#countByAddress.set(address, (this.#countByAddress.get(address) ?? 0) + 1)
    socket.once('close', () => {
      this.#lastClosedAddress = address
      this.#remove(connection)
    })
    if (tls === undefined) onConnection(connection)
    else this.#queueHandshake(connection, tls)
  }

  #queueHandshake(connection: AcceptedConnection, tls: ListenerTls): void {
    const { socket } = connection
    const giveUp = (): void => {
      this.#count('TLS: ERR_TLS_HANDSHAKE_TIMEOUT', connection.address)
      socket.destroy()
    }
    socket.setTimeout(HANDSHAKE_MS, giveUp)
    this.#handshakes.add(socket, () => {
      socket.setTimeout(0).off('timeout', giveUp)
      if (tls.admitsHandshake?.(connection) ?? true) this.#tlsServer(tls).emit('connection', socket)
    })
  }

  /**
   * Returns the TLS server, with the current certificates. It never listens, and is handed accepted sockets
   * instead.
   */
  #tlsServer({ files, protocols, isCertificateOptional }: ListenerTls): TlsServer {
    const credentials = files.current()
    if (this.#tls === undefined) {
      const server = createServer({
        ...tlsOptionsOf(credentials),
        ...(protocols && { ALPNProtocols: [...protocols] }),
        requestCert: true,
        rejectUnauthorized: !isCertificateOptional,
        handshakeTimeout: HANDSHAKE_MS,
      })
      server.on('secureConnection', (socket) => this.#onSecure(socket))
      server.on('tlsClientError', (error: NodeJS.ErrnoException & { reason?: string }, socket) => {
        const address = socket.remoteAddress ?? this.#lastClosedAddress
        socket.destroy()
        const problem = String(socket.authorizationError ?? error.reason ?? error.code ?? error.message)
        // A reset is not logged as a refusal, because it only means that the client went away.
        if (problem !== 'ECONNRESET') this.#count(`TLS: ${problem}`, address)
      })
      this.#tls = { server, credentials }
    } else if (credentials !== this.#tls.credentials) {
      this.#tls.server.setSecureContext(tlsOptionsOf(credentials))
      this.#tls.credentials = credentials
    }
    return this.#tls.server
  }

  #onSecure(socket: TLSSocket): void {
    socket.on('error', () => socket.destroy())
    const connection = this.#byKey.get(`${socket.remoteAddress}:${socket.remotePort}`)
    if (connection === undefined) return void socket.destroy()
    const problem = connection.secure(socket)
    if (problem === undefined) return this.#options.onConnection(connection)
    this.#count(`TLS: ${problem}`, connection.address)
    socket.destroy()
  }

  #makeRoom(address: string): boolean {
    const { connectionsMax, connectionsPerAddressMax } = this.#options.limits
    const isAddressFull = (this.#countByAddress.get(address) ?? 0) >= connectionsPerAddressMax
    if (!isAddressFull && this.#total((port) => port.#byKey.size) < connectionsMax) return true
    const reason = isAddressFull
      ? `more than ${connectionsPerAddressMax} connections from one address`
      : `more than ${connectionsMax} connections`
    let oldest: AcceptedConnection | undefined
    for (const each of this.#connectionsOfGroup())
      if (each.unusedSinceMs < (oldest?.unusedSinceMs ?? Number.POSITIVE_INFINITY))
        oldest = isAddressFull && each.address !== address ? oldest : each
    if (oldest === undefined) this.#count(reason, address)
    else oldest.cut(reason)
    return oldest !== undefined
  }

  #total(figureOf: (port: Listener) => number): number {
    return this.#group.reduce((sum, port) => sum + figureOf(port), 0)
  }

  *#connectionsOfGroup(): Generator<AcceptedConnection, void> {
    for (const port of this.#group) yield* port.connections
  }

  #remove(connection: AcceptedConnection): boolean {
    const { key, address } = connection
    if (this.#byKey.get(key) !== connection) return false
    this.#byKey.delete(key)
    const count = this.#countByAddress.get(address)! - 1
    if (count > 0) this.#countByAddress.set(address, count)
    else this.#countByAddress.delete(address)
    return true
  }

  #cut(connection: AcceptedConnection, reason: string): void {
    if (!this.#remove(connection)) return
    this.#closed++
    this.#count(reason, connection.address)
    connection.socket.destroy()
  }

  #refuse({ socket, address }: AcceptedConnection, reason: string, lastBytes: Uint8Array | undefined): void {
    this.#refused++
    this.#count(reason, address)
    if (lastBytes === undefined) return void socket.destroy()
    // Keep reading, because closing with unread data sends a reset, which can discard `lastBytes`.
    socket.end(lastBytes).resume()
    const timer = this.#options.clock.after(LINGER_MS, () => socket.destroy())
    socket.once('close', () => timer.cancel())
  }

  #count(reason: string, address: string | undefined): void {
    this.#reasons.set(reason, { count: (this.#reasons.get(reason)?.count ?? 0) + 1, address })
  }

  #bufferedBytes(): number {
    let bytes = 0
    for (const { bufferedBytes } of this.#connectionsOfGroup()) bytes += bufferedBytes
    return bytes
  }

  readonly #onBuffered = (moreBytes: number): void => {
    const bytesMax = this.#options.limits.bufferedBytesMax * SWEEP_PART
    if (this.#addedBytes > bytesMax || this.#sweep === undefined) return
    this.#addedBytes += moreBytes
    if (this.#addedBytes <= bytesMax) return
    this.#sweep.cancel()
    this.#sweep = this.#sweepAfter(0)
  }

  #sweepAfter(ms: number): Timer {
    const { clock, limits, logger, listensFor } = this.#options
    return clock.after(ms, () => {
      this.#addedBytes = 0
      for (const connection of [...this.connections]) {
        const breach = connection.breachOf(limits)
        if (breach !== undefined) this.#cut(connection, breach)
      }
      this.#trim()
      for (const [reason, { count, address }] of this.#reasons)
        logger.warn({ reason, count, address }, `connections of ${listensFor} refused or closed`)
      this.#reasons.clear()
      this.#sweep = this.#byKey.size > 0 ? this.#sweepAfter(SWEEP_MS) : undefined
    })
  }

  /** Closes the connections with the largest buffers until the total is within the limit. */
  #trim(): void {
    const { bufferedBytesMax } = this.#options.limits
    let bytes = this.#bufferedBytes()
    if (bytes <= bufferedBytesMax) return
    const largestFirst = [...this.#connectionsOfGroup()].sort((a, b) => b.bufferedBytes - a.bufferedBytes)
    for (const connection of largestFirst) {
      if (bytes <= bufferedBytesMax) return
      bytes -= connection.bufferedBytes
      connection.cut(`all ${bufferedBytesMax} bytes of buffers are in use`)
    }
  }
}
