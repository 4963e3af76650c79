import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Clock } from '../clock.js'
import { countGarbage } from '../garbage-collection.js'
import type { Logger } from '../logger.js'
import type { CertificateOwner } from '../tls/certificate-names.js'
import type { CredentialFiles } from '../tls/credential-files.js'
import { Acceptor } from './acceptor.js'
import type { PortConnection } from './connection.js'
import { Connections } from './connections.js'
import { HttpInput, STEPS_PER_PIECE } from './http-input.js'
import type { ConnectionLimits } from './limits.js'

export interface HttpPortOptions {
  /** Of this node; undefined: without TLS. Clients can connect without a certificate. */
  readonly credentials: CredentialFiles | undefined
  /** When there are more, one that is not served is closed. */
  readonly connectionsMax: number
  readonly clock: Clock
  readonly logger: Logger
  /** Those who connect, for messages: "operators". */
  readonly listensFor: string
  readonly onRequest: (request: IncomingMessage, response: ServerResponse) => void
}

/** Of the connections, those whose client may wait for long. The others are left for health checks, metrics and short calls. */
const SERVED_PART = 7 / 8
const SERVED_PER_ADDRESS_PART = 3 / 4
/** The limit for essential requests, from any address. Further ones are still answered, but their connections may be closed to make room. */
const ESSENTIAL_PART = 15 / 16
/** Of requests in progress, and of responses that clients have not accepted. Beyond this, connections are closed: see `closingOrder`. */
export const BUFFERED_BYTES_MAX = 32 * 1024 * 1024
/**
 * HTTP/1 has no ping that shows whether a client reads. So the response that takes a connection past this is its last one, and counts as
 * unsent until the connection is closed.
 */
export const KEPT_ALIVE_BYTES_MAX = 256 * 1024
/** Until the first request, and later without anything received or sent. */
const SILENT_MS_MAX = 10_000
/** A client that reads at least this fast gets all that was written before its connection times out. */
const SLOWEST_BYTES_PER_MS = 16
const HEADERS_BYTES_MAX = 8 * 1024

function limitsOf(connectionsMax: number): ConnectionLimits {
  return {
    connectionsMax,
    connectionsPerAddressMax: connectionsMax,
    bufferedBytesMax: BUFFERED_BYTES_MAX,
    bufferedBytesPerConnectionMax: BUFFERED_BYTES_MAX,
    silentMsMax: SILENT_MS_MAX,
  }
}

/** An HTTP server for a few clients. It accepts the sockets itself, so that handshakes and requests take turns. */
export class HttpPort {
  readonly #options: HttpPortOptions
  readonly #server: ReturnType<typeof createServer>
  readonly #connections: Connections
  readonly #acceptor: Acceptor
  /** Connections whose client waits for a response. */
  readonly #served = new Set<PortConnection>()
  /** The last response of each connection. */
  readonly #last = new WeakMap<HttpInput, ServerResponse>()

  constructor(options: HttpPortOptions) {
    const { credentials: files, clock } = options
    this.#options = options
    this.#connections = new Connections({ ...options, limits: limitsOf(options.connectionsMax) })
    // It never listens: connections are passed to it. It must not refuse requests by itself, because it would queue any number of them.
    const onRequest = this.#request.bind(this)
    this.#server = createServer({ maxHeaderSize: HEADERS_BYTES_MAX, requireHostHeader: false }, onRequest)
    this.#server.on('checkExpectation', onRequest)
    this.#server.timeout = SILENT_MS_MAX
    this.#acceptor = new Acceptor(
      this.#connections,
      files && { files, isCertificateOptional: true, protocol: 'http/1.1', clock },
      (connection, source) => this.#open(connection, source),
    )
  }

  /** Rejects with a `ListenError`. */
  listen(address: string): Promise<void> {
    return this.#acceptor.listen(address, this.#options.listensFor)
  }

  /**
   * The client has sent its request, and may wait long for the response. Until then its connection is not closed for a new
   * one, nor because it is silent. Returns false if the client has left, or if too many wait already and this request is not
   * essential.
   */
  serve(request: IncomingMessage, response: ServerResponse, isEssential: boolean): boolean {
    const connection = openConnectionOf(request)
    if (connection === undefined) return false
    if (!this.#mayWait(connection, isEssential)) return isEssential
    connection.socket.setTimeout(0)
    this.#served.add(connection)
    this.#connections.enter(connection, 'busy')
    response.once('close', () => {
      this.#served.delete(connection)
      this.#connections.enter(connection, 'idle')
    })
    return true
  }

  /** Returns a function that adds to the memory that this request takes. It is counted until the response is closed. */
  meter(request: IncomingMessage, response: ServerResponse): (moreBytes: number) => void {
    const connection = connectionOfRequest(request)
    let bytes = 0
    response.once('close', () => this.#connections.countReceived(connection, -bytes))
    return (moreBytes) => {
      bytes += moreBytes
      this.#connections.countReceived(connection, moreBytes)
    }
  }

  /** The response is ready, and the client has to accept it. Its headers must be set, but not written. */
  respond(request: IncomingMessage, response: ServerResponse, body: string | Uint8Array): void {
    const connection = openConnectionOf(request)
    if (connection === undefined) return
    connection.socket.setTimeout(SILENT_MS_MAX)
    const bytes = Buffer.byteLength(body)
    this.#connections.replyWaits(connection, bytes)
    const isLast = connection.socket.bytesWritten + bytes > KEPT_ALIVE_BYTES_MAX
    if (isLast) response.shouldKeepAlive = false
    // On 'close', not 'finish': Node.js sets its keep-alive timeout first, and ours replaces it.
    response.end(body).once('close', () => {
      if (!isLast) this.#connections.replyWaits(connection, -bytes)
      // The timeout resets the connection, which drops what the kernel has not sent yet.
      const { socket, isUnconfirmed } = connection
      if (isUnconfirmed) socket.setTimeout(SILENT_MS_MAX + socket.bytesWritten / SLOWEST_BYTES_PER_MS)
    })
  }

  /** Calls `action` in this turn of the event loop or a later one, with a few others at most. */
  inStep(request: IncomingMessage, action: () => void): void {
    const { work } = this.#connections
    work.add(openConnectionOf(request), () => {
      work.spend(STEPS_PER_PIECE)
      action()
      return false
    })
  }

  close(): void {
    this.#acceptor.stop()
    this.#connections.close()
  }

  #mayWait({ address }: PortConnection, isEssential: boolean): boolean {
    const { connectionsMax } = this.#options
    if (isEssential) return this.#served.size < connectionsMax * ESSENTIAL_PART
    if (this.#served.size >= connectionsMax * SERVED_PART) return false
    const fromAddress = [...this.#served].filter((served) => served.address === address)
    return fromAddress.length < connectionsMax * SERVED_PER_ADDRESS_PART
  }

  #open(connection: PortConnection, source: Socket): void {
    this.#connections.dropUnreadOnClose(connection)
    this.#server.emit('connection', new HttpInput(connection, source, this.#connections.work))
  }

  #request(request: IncomingMessage, response: ServerResponse): void {
    const input = request.socket as unknown as HttpInput
    countGarbage('key', request.rawHeaders.length / 2)
    // A client may send thousands of requests without waiting for a response.
    const before = this.#last.get(input)
    if (before?.writableEnded === false) return void input.destroy()
    this.#last.set(input, response)
    // A request after the last response must have no effect: RFC 9112, section 9.6.
    if (before?.shouldKeepAlive === false) return
    if (input.connection.state === 'silent') this.#connections.enter(input.connection, 'idle')
    // Until the response before it is written, a response does not learn that its client has left.
    const handle = (): void => this.#options.onRequest(request, response)
    // The responses of all connections may be written in one turn.
    if (response.socket === null) response.once('socket', () => this.inStep(request, handle))
    else handle()
  }
}

/** Also if it is closed by now. */
export function connectionOfRequest({ socket }: IncomingMessage): PortConnection {
  return (socket as unknown as HttpInput).connection
}

/** Undefined if the client has left. */
function openConnectionOf({ socket: input }: IncomingMessage): PortConnection | undefined {
  const connection = (input as unknown as HttpInput | null)?.connection
  return connection?.socket.destroyed ? undefined : connection
}

/** The sender of the request, as its certificate says; undefined without a valid one. */
export function clientOf(request: IncomingMessage): CertificateOwner | undefined {
  const { owner, expiresMs } = connectionOfRequest(request)
  // It may have expired since the handshake.
  return expiresMs < Date.now() ? undefined : owner
}

export function isEncrypted({ socket }: IncomingMessage): boolean {
  return (socket as unknown as HttpInput).isEncrypted
}
