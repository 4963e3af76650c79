import type { X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { Clock } from '../clock.js'
import { type CertificateOwner, certificateIn, ownerOf, selectorsOf } from '../tls/certificate-names.js'

/** The limits of a port. Any further protection is left to a firewall. */
export interface ConnectionLimits {
  readonly connectionsMax: number
  readonly connectionsPerAddressMax: number
  /** Buffered bytes include incomplete messages, waiting requests and unwritten responses. */
  readonly bufferedBytesMax: number
  readonly bufferedBytesPerConnectionMax: number
  /** How long a new connection may wait before its first request. */
  readonly silentMsMax: number
  /** How long a connection may be idle between uses. */
  readonly idleMsMax: number
  /** How long a write to a slow consumer may make no progress. */
  readonly writeMsMax: number
}

export class AcceptedConnection {
  /** The remote IP address. */
  readonly address: string
  /** The remote address and port. */
  readonly key: string
  /** This is replaced by the TLS socket after the handshake. */
  socket: Socket
  isEncrypted = false
  /** True once the client has used a session, so that closing the connection could make it lose a lock. */
  hasUsedSession = false
  /** The verified client certificate, or undefined if none was presented. */
  certificate: X509Certificate | undefined
  /** The strings, such as `name:alice`, by which the client certificate can be revoked. */
  selectors?: readonly string[]
  /** When the connection became unused, or Infinity while it is in use. */
  unusedSinceMs: number
  /** Called when the port stops. Protocols replace it with a graceful shutdown. */
  onDrain: () => void = () => void this.socket.destroy()
  /** Closes the connection, counts it as closed, and logs the reason. */
  readonly cut: (reason: string) => void
  /**
   * Like `cut`, but for a connection that has not been served yet. The remote end gets a moment to read
   * `lastBytes`.
   */
  readonly refuse: (reason: string, lastBytes?: Uint8Array) => void
  /**
   * Call this after a potentially large write, so that the buffer limits are checked early if buffers grow
   * fast.
   */
  readonly onBuffered: (moreBytes: number) => void
  readonly #clock: Pick<Clock, 'nowMs'>
  #heldBytes = 0
  #owner: CertificateOwner | undefined
  #expiresMs = Number.POSITIVE_INFINITY
  #uses = 0
  #wasUsed = false
  /** Set while writing makes no progress: the bytes written so far, and when the stall was first seen. */
  #stall: { readonly writtenBytes: number; readonly sinceMs: number } | undefined

  constructor(
    socket: Socket,
    clock: Pick<Clock, 'nowMs'>,
    { cut, refuse, onBuffered }: Pick<AcceptedConnection, 'cut' | 'refuse' | 'onBuffered'>,
  ) {
    this.socket = socket
    this.address = socket.remoteAddress ?? ''
    this.key = `${this.address}:${socket.remotePort}`
    this.cut = cut
    this.refuse = refuse
    this.onBuffered = onBuffered
    this.#clock = clock
    this.unusedSinceMs = clock.nowMs()
  }

  /** The identity in the client certificate, or undefined if there is none or it has expired. */
  get owner(): CertificateOwner | undefined {
    return this.#owner !== undefined && this.#expiresMs >= Date.now() ? this.#owner : undefined
  }

  /**
   * The bytes buffered for this connection outside its socket. The code that buffers them updates this count.
   */
  get heldBytes(): number {
    return this.#heldBytes
  }

  set heldBytes(bytes: number) {
    if (bytes > this.#heldBytes) this.onBuffered(bytes - this.#heldBytes)
    this.#heldBytes = bytes
  }

  get bufferedBytes(): number {
    return this.#heldBytes + this.socket.writableLength
  }

  /** Protects the connection from being closed as idle or to make room, until the matching `release`. */
  retain(): void {
    this.#uses++
    this.#wasUsed = true
    this.unusedSinceMs = Number.POSITIVE_INFINITY
  }

  release(): void {
    if (--this.#uses === 0) this.unusedSinceMs = this.#clock.nowMs()
  }

  /** Records a completed TLS handshake. Returns a reason if the connection must be closed. */
  secure(socket: TLSSocket): string | undefined {
    this.socket = socket
    this.isEncrypted = true
    const der: Buffer | undefined = socket.getPeerCertificate()?.raw
    if (der === undefined) return undefined
    if (!socket.authorized) return String(socket.authorizationError)
    this.certificate = certificateIn(der)
    this.#owner = ownerOf(this.certificate)
    this.selectors = selectorsOf(this.certificate, this.#owner)
    this.#expiresMs = Date.parse(this.certificate.validTo)
    // Check the expiry here, because a resumed TLS session skips that check.
    return this.#expiresMs < Date.now() ? 'CERT_HAS_EXPIRED' : undefined
  }

  /** Describes the limit that the connection has exceeded, if any. Must be called periodically. */
  breachOf(limits: ConnectionLimits): string | undefined {
    const { silentMsMax, idleMsMax, writeMsMax, bufferedBytesPerConnectionMax } = limits
    const nowMs = this.#clock.nowMs()
    const unusedMsMax = this.#wasUsed ? idleMsMax : silentMsMax
    if (nowMs - this.unusedSinceMs > unusedMsMax) return `no request within ${unusedMsMax} ms`
    if (this.#expiresMs < Date.now()) return 'its certificate has expired'
    if (this.bufferedBytes > bufferedBytesPerConnectionMax)
      return `more than ${bufferedBytesPerConnectionMax} bytes are buffered`
    return nowMs - this.#stalledSinceMs(nowMs) > writeMsMax
      ? `nothing was read for ${writeMsMax} ms`
      : undefined
  }

  #stalledSinceMs(nowMs: number): number {
    const { writableLength } = this.socket
    const writtenBytes = writableLength === 0 ? 0 : this.socket.bytesWritten - writableLength
    if (writableLength === 0) this.#stall = undefined
    else if (this.#stall?.writtenBytes !== writtenBytes) this.#stall = { writtenBytes, sinceMs: nowMs }
    return this.#stall?.sinceMs ?? nowMs
  }
}
