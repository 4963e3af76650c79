import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { Socket, Server as TcpServer } from 'node:net'
import { type CertificateOwner, ownerOf } from '../../tls/certificate-names.js'
import type { CredentialFiles } from '../../tls/credential-files.js'
import type { Clock } from '../clock.js'
import type { Logger } from '../logger.js'
import { WorkQueue } from '../work-queue.js'
import { PortConnection } from './connection.js'
import { Handshakes } from './handshakes.js'
import { HttpInput } from './http-input.js'
import { listenAt } from './listen.js'

export interface HttpPortOptions {
  /** Of this node; undefined: without TLS. Clients can connect without a certificate. */
  readonly credentials: CredentialFiles | undefined
  readonly clock: Clock
  readonly logger: Logger
  /** Those who connect, for messages: "operators". */
  readonly listensFor: string
  readonly onRequest: (request: IncomingMessage, response: ServerResponse) => void
}

/** When there are more, the oldest one that is not served is closed. */
const CONNECTIONS_MAX = 256
/** Connections whose client may wait for long. The others are left for health checks, metrics and short calls. */
export const SERVED_MAX = 224
export const SERVED_PER_ADDRESS_MAX = 192
/** Of responses that clients have not accepted. Beyond this, the connection with the most of them is closed. */
export const UNSENT_BYTES_MAX = 32 * 1024 * 1024
/** Without anything received or sent. */
const SILENT_MS_MAX = 10_000
const HEADERS_BYTES_MAX = 8 * 1024

/** An HTTP server for a few clients. It accepts the sockets itself, so that handshakes and requests take turns. */
export class HttpPort {
  readonly #options: HttpPortOptions
  readonly #server: ReturnType<typeof createServer>
  readonly #handshakes: Handshakes | undefined
  readonly #work: WorkQueue
  /** The oldest one comes first. */
  readonly #open = new Set<Socket>()
  /** Connections whose client waits for a response. */
  readonly #served = new Set<Socket>()
  /** Bytes of responses that wait for each client. */
  readonly #unsent = new Map<Socket, number>()
  /** The last response of each connection. */
  readonly #last = new WeakMap<HttpInput, ServerResponse>()
  #listening: readonly TcpServer[] = []

  constructor(options: HttpPortOptions) {
    const { credentials, clock, logger, listensFor } = options
    this.#options = options
    this.#work = new WorkQueue(clock)
    // It never listens: connections are passed to it.
    this.#server = createServer({ maxHeaderSize: HEADERS_BYTES_MAX }, (request, response) =>
      this.#request(request, response),
    )
    this.#server.timeout = SILENT_MS_MAX
    this.#handshakes =
      credentials &&
      new Handshakes(
        { files: credentials, isCertificateOptional: true, protocol: 'http/1.1', clock },
        {
          schedule: (connection, action) =>
            this.#work.add(connection, () => {
              action()
              return false
            }),
          onSecure: ({ socket }, secure) => this.#begin(socket, secure, secure.getPeerX509Certificate()),
          onFailed: (reason) => logger.warn({ reason }, `connections of ${listensFor} refused or closed`),
        },
      )
  }

  /** Rejects with a `ListenError`. */
  async listen(address: string): Promise<void> {
    const { listensFor } = this.#options
    this.#listening = await listenAt(address, listensFor, (socket) => this.#accept(socket))
  }

  /**
   * The client has sent its request, and may wait long for the response. Until then its connection is not closed to make
   * room, nor because it is silent. Returns false if too many wait already, or the client has left.
   */
  serve(request: IncomingMessage, response: ServerResponse): boolean {
    const socket = socketOf(request)
    if (socket === undefined || this.#served.size >= SERVED_MAX) return false
    const fromAddress = [...this.#served].filter(
      ({ remoteAddress }) => remoteAddress === socket.remoteAddress,
    )
    if (fromAddress.length >= SERVED_PER_ADDRESS_MAX) return false
    socket.setTimeout(0)
    this.#served.add(socket)
    response.once('close', () => this.#served.delete(socket))
    return true
  }

  /** The response is ready, and the client has to accept it. */
  respond(request: IncomingMessage, response: ServerResponse, body: string | Uint8Array): void {
    const socket = socketOf(request)
    if (socket === undefined) return
    socket.setTimeout(SILENT_MS_MAX)
    const bytes = Buffer.byteLength(body)
    this.#makeRoom(bytes)
    this.#countUnsent(socket, bytes)
    response.end(body, () => this.#countUnsent(socket, -bytes))
  }

  close(): void {
    for (const server of this.#listening) server.close()
    for (const socket of this.#open) socket.destroy()
  }

  /** Closes connections until this many more bytes fit, or nothing else is unsent. */
  #makeRoom(bytes: number): void {
    const descending = [...this.#unsent].sort(([, a], [, b]) => b - a)
    let total = descending.reduce((sum, [, unsent]) => sum + unsent, bytes)
    for (const [socket, unsent] of descending) {
      if (total <= UNSENT_BYTES_MAX) return
      total -= unsent
      this.#destroy(socket)
    }
  }

  #countUnsent(socket: Socket, more: number): void {
    const bytes = (this.#unsent.get(socket) ?? 0) + more
    if (bytes > 0 && !socket.destroyed) this.#unsent.set(socket, bytes)
    else this.#unsent.delete(socket)
  }

  #destroy(socket: Socket): void {
    for (const sockets of [this.#open, this.#served, this.#unsent]) sockets.delete(socket)
    socket.destroy()
  }

  #accept(socket: Socket): void {
    // An error is followed by 'close'.
    socket.on('error', () => undefined)
    socket.once('close', () => this.#destroy(socket))
    if (this.#open.size >= CONNECTIONS_MAX)
      this.#destroy([...this.#open].find((open) => !this.#served.has(open))!)
    this.#open.add(socket)
    if (this.#handshakes === undefined) return this.#begin(socket, socket)
    socket.setTimeout(SILENT_MS_MAX, () => socket.destroy())
    this.#handshakes.expect(new PortConnection(socket, this.#options.clock.nowMs()), socket)
  }

  #begin(socket: Socket, source: Socket, certificate?: HttpInput['certificate']): void {
    // From now on, HTTP has timeouts of its own.
    socket.setTimeout(0).removeAllListeners('timeout')
    this.#server.emit('connection', new HttpInput(socket, source, this.#work, certificate))
  }

  #request(request: IncomingMessage, response: ServerResponse): void {
    const input = request.socket as unknown as HttpInput
    // A client may send thousands of requests without waiting for a response.
    if (this.#last.get(input)?.writableEnded === false) return void input.destroy()
    this.#last.set(input, response)
    this.#options.onRequest(request, response)
  }
}

/** Undefined if the client has left. */
function socketOf({ socket: input }: IncomingMessage): Socket | undefined {
  const socket = (input as unknown as HttpInput | null)?.socket
  return socket?.destroyed ? undefined : socket
}

/** The sender of the request, as its certificate says; undefined without a valid one. */
export function clientOf({ socket }: IncomingMessage): CertificateOwner | undefined {
  const { certificate } = socket as unknown as HttpInput
  // It may have expired since the handshake, and a resumed TLS session does not check it.
  if (certificate === undefined || Date.parse(certificate.validTo) < Date.now()) return undefined
  return ownerOf(certificate)
}

export function isEncrypted({ socket }: IncomingMessage): boolean {
  return (socket as unknown as HttpInput).isEncrypted
}
