import { randomBytes, type X509Certificate } from 'node:crypto'
import { constants, type ServerHttp2Session } from 'node:http2'
import type { Socket } from 'node:net'
import { type CertificateOwner, ownerOf } from '../tls/certificate-names.js'
import { UserConnection } from '../work-queue.js'
import { setReading } from './internals.js'
import type { PacedInput } from './paced-input.js'

/** Enough for some twenty refusals at once, which are not counted as buffered data. */
const STATUS_BYTES_FREE = 16 * 1024
/** With more than this written since the last acknowledged ping, the port finds out whether the client reads. */
const UNCONFIRMED_BYTES_FREE = 64 * 1024
/**
 * A closed connection may leave this much in the kernel, which is enough for the reason of its end. No limit of the port counts closed
 * connections, and the socket itself takes about as much.
 */
const LEFT_BEHIND_BYTES_MAX = 4 * 1024
/** What Linux buffers for one socket at most, by default (`net.ipv4.tcp_wmem`). */
const KERNEL_BYTES_MAX = 4 * 1024 * 1024
const PING_BYTES = 8
/** With TLS, all connections without a credential are one user: a client may have any number of addresses. */
const ANONYMOUS_USER = 'anonymous'

/**
 * `silent`: no complete message has arrived yet. `idle`: no call is open. `busy`: calls are open. To make room for new
 * connections, silent, anonymous and idle ones are closed. For busy ones, see `ConnectionShares`.
 */
export type ConnectionState = 'silent' | 'idle' | 'busy'

/** What a connection needs of each of its calls. */
export interface PortCall {
  /** Whether it counts towards the limits on calls. One that was refused does not: the client may take long to close its stream. */
  readonly isCounted: boolean
  /** Ends what has taken too long. */
  sweep(nowMs: number, messageMsMax: number): void
  /** The stream is closed, and with it nothing of the call is kept. */
  onClosed(): void
}

/**
 * One connection of a client, and the memory that it uses. Its `user` is the name in the first credential that it has shown. Without TLS,
 * it is its address until then.
 */
export class PortConnection extends UserConnection {
  /** As gRPC names its client: by address and port. */
  readonly key: string
  readonly address: string
  readonly calls = new Set<PortCall>()
  /** Of `calls`, those that count towards the limits. */
  acceptedCalls = 0
  /** Of `calls`, the unary ones of public services, if the client has no certificate. */
  publicCalls = 0
  /** One of `calls` is beyond the limits, and not among `acceptedCalls`: see `takeSpareCall`. */
  hasSpareCall = false
  /** Set when HTTP/2 begins. */
  session: ServerHttp2Session | undefined
  state: ConnectionState = 'silent'
  /** The port no longer counts this connection. */
  isGone = false
  /** The port is about to close it, and skips its steps in the `InputQueue`. */
  isClosing = false
  /** When it entered its state, as of the last sweep. */
  sinceMs: number
  /** When the port first asked its client to close it. */
  endedAtMs: number | undefined
  /** Incomplete and unread messages, the headers of calls, and what HTTP/2 keeps for sending statuses. */
  receivedBytes = 0
  /** The part of `receivedBytes` that was unread at the last measurement. */
  #unreadBytes = 0
  /** Of the ping that is not acknowledged yet. */
  #pingedAtMs: number | undefined
  /** When the last ping was sent that the client has acknowledged. */
  #acknowledgedPingAtMs: number
  /** Of the bytes written to the socket, those that the client has read for certain. */
  #confirmedBytes = 0
  /** Replies that the client has not accepted. */
  waitingBytes = 0
  /** What the kernel may still have for the client, as of the last sweep. */
  kernelBytes = 0
  /** Greater for a connection that was within its reserved part of the buffers more recently. */
  fillOrder = 0
  /** Of the statuses of calls that are not closed yet, and the most that this has ever been. */
  statusBytes = 0
  statusPeakBytes = STATUS_BYTES_FREE
  /** When the client last accepted a reply, or the first one began to wait. */
  takenAtMs = 0
  /** Calls since the last sweep that the client cancelled before they were passed to gRPC. */
  cancelledEarly = 0
  /** Of the client; undefined without TLS. */
  certificate: X509Certificate | undefined
  /** The port demands a credential, and the client has shown none yet. */
  isAnonymous = false
  #hasName = false
  /** Of the certificate. */
  owner: CertificateOwner | undefined
  /** When the certificate expires, as a time of the wall clock. */
  expiresMs = Number.POSITIVE_INFINITY
  readonly socket: Socket
  /** Set when HTTP/2 begins. */
  input: PacedInput | undefined
  /** Undefined without TLS. */
  tlsInput: { setReading(isReading: boolean): void } | undefined

  constructor(socket: Socket, nowMs: number, isSecure: boolean) {
    super(isSecure ? ANONYMOUS_USER : `address ${socket.remoteAddress}`)
    this.socket = socket
    this.key = `${socket.remoteAddress}:${socket.remotePort}`
    this.address = socket.remoteAddress ?? ''
    this.sinceMs = nowMs
    this.#acknowledgedPingAtMs = nowMs
  }

  /** The client has shown this certificate. */
  identify(certificate: X509Certificate | undefined): void {
    if (certificate === undefined) return
    this.certificate = certificate
    this.owner = ownerOf(certificate)
    this.expiresMs = Date.parse(certificate.validTo)
    this.nameUser(this.owner.name)
  }

  /** The client has shown a valid credential with this name, which may be empty. */
  nameUser(name: string): void {
    if (this.#hasName || name === '') return
    this.#hasName = true
    this.user = `name ${name}`
  }

  get bufferedBytes(): number {
    return this.receivedBytes + this.waitingBytes + this.kernelBytes
  }

  /**
   * Measures the data that belongs to no call yet, and returns the difference to the last measurement. While a reply waits, HTTP/2
   * does not take what the socket has read.
   */
  measureUnread(): number {
    const bytes = this.socket.readableLength + (this.input?.heldBytes ?? 0)
    const more = bytes - this.#unreadBytes
    this.#unreadBytes = bytes
    return more
  }

  /** Whether much was written that the client may not have read. Only a ping of HTTP/2 can tell: Node.js does not show the buffer of the kernel. */
  get isUnconfirmed(): boolean {
    return this.#unconfirmedBytes > UNCONFIRMED_BYTES_FREE
  }

  /** Whether an orderly close could leave much in the kernel, for as long as the client keeps its end open. */
  get needsReset(): boolean {
    return this.#unconfirmedBytes > LEFT_BEHIND_BYTES_MAX
  }

  /** Updates `kernelBytes`, and returns the difference. A client that has acknowledged the last ping reads, and nothing is counted for it. */
  measureKernelBytes(): number {
    const before = this.kernelBytes
    const uncountedBytes = Math.max(0, this.#unconfirmedBytes - this.waitingBytes)
    const isBehind = this.#pingedAtMs !== undefined && this.isUnconfirmed
    this.kernelBytes = isBehind ? Math.min(uncountedBytes, KERNEL_BYTES_MAX) : 0
    return this.kernelBytes - before
  }

  needsPing(nowMs: number, pingMs: number): boolean {
    if (this.#pingedAtMs !== undefined) return false
    return this.isUnconfirmed || nowMs - this.#acknowledgedPingAtMs >= pingMs
  }

  /** An early ping does not shorten the time: it waits behind the replies that have caused it. */
  isUnresponsive(nowMs: number, pingMs: number): boolean {
    if (this.#pingedAtMs === undefined) return false
    return nowMs > Math.max(this.#pingedAtMs, this.#acknowledgedPingAtMs + pingMs) + pingMs
  }

  /** Finds out whether the client is still there. It can't acknowledge a ping in the middle of a frame. */
  ping(nowMs: number): void {
    if (this.#pingedAtMs !== undefined || this.session === undefined) return
    this.#pingedAtMs = nowMs
    // Its socket stays open while a write waits for the client.
    if (this.session.destroyed) return
    const { bytesWritten } = this.socket
    // Random, or a client could acknowledge it without reading up to it.
    const payload = randomBytes(PING_BYTES)
    this.session.ping(payload, (error, _, echo) => {
      // After an error the session has ended. The ping stays unacknowledged.
      if (error !== null || !payload.equals(echo)) return
      this.#confirmedBytes = bytesWritten
      this.#pingedAtMs = undefined
      this.#acknowledgedPingAtMs = nowMs
    })
  }

  /** Stops or resumes reading the socket. */
  setReading(isReading: boolean): void {
    setReading(this.socket, isReading)
    this.tlsInput?.setReading(isReading)
  }

  /** Accepts no new calls. Open calls continue. */
  end(): void {
    if (this.session === undefined) this.socket.destroy()
    else this.session.close()
  }

  /**
   * Closes the connection and all its calls, and drops data that waits to be sent. Must not be called while HTTP/2
   * reads the socket: Node.js 20 then accesses streams that it has freed.
   */
  cut(): void {
    if (this.session !== undefined && !this.session.destroyed) {
      // Tells the client the reason, if it still reads.
      this.session.goaway(constants.NGHTTP2_ENHANCE_YOUR_CALM)
      this.session.destroy()
    }
    // The reason is written in this turn.
    setImmediate(() => this.socket.destroy())
  }

  get #unconfirmedBytes(): number {
    return this.socket.bytesWritten - this.#confirmedBytes
  }
}
