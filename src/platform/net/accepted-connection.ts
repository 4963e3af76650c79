import type { X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { Clock } from '../clock.js'
import { type CertificateOwner, certificateIn, ownerOf, selectorsOf } from '../tls/certificate-names.js'

/** All the limits of a port. What they don't stop is the job of a firewall. */
export interface ConnectionLimits {
  readonly connectionsMax: number
  /** From one IP address. */
  readonly connectionsPerAddressMax: number
  /** Incomplete messages, requests that wait, and responses that are not written. */
  readonly bufferedBytesMax: number
  readonly bufferedBytesPerConnectionMax: number
  /** From the beginning of a connection until it is first used. */
  readonly silentMsMax: number
  /** From the end of one use to the next. */
  readonly idleMsMax: number
  /** For a slow consumer: how long a write may stay unfinished. */
  readonly writeMsMax: number
}

/** One connection of a `Listener`. */
export class AcceptedConnection {
  /** The IP address of the other end. */
  readonly address: string
  /** The address and the port. */
  readonly key: string
  /** With TLS, this is the socket that decrypts. */
  socket: Socket
  isEncrypted = false
  /** To close such a connection may cost its client a lock. */
  hasUsedSession = false
  /** A trusted authority has signed it. Undefined if the other end has shown none. */
  certificate: X509Certificate | undefined
  /** The selectors with which that certificate can be revoked. */
  selectors?: readonly string[]
  /** Infinite while it is in use. */
  unusedSinceMs: number
  /** Called when the port stops. A protocol replaces it with a way to end that loses no response. */
  onDrain: () => void = () => void this.socket.destroy()
  /** Closes the connection, counts that, and logs the reason. */
  readonly cut: (reason: string) => void
  /** Like `cut`, for a connection that is not served yet. The other end gets a moment to read `lastBytes`. */
  readonly refuse: (reason: string, lastBytes?: Uint8Array) => void
  /** To be called after a write that may be large. Then the limits on buffers are checked in time, however fast they grow. */
  readonly onBuffered: (moreBytes: number) => void
  readonly #clock: Pick<Clock, 'nowMs'>
  #heldBytes = 0
  #owner: CertificateOwner | undefined
  #expiresMs = Number.POSITIVE_INFINITY
  #uses = 0
  #wasUsed = false
  /** How much had been written when a write was first seen unfinished. */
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

  /** The other end, as its certificate says. Undefined if it has none, or that has expired since the handshake. */
  get owner(): CertificateOwner | undefined {
    return this.#owner !== undefined && this.#expiresMs >= Date.now() ? this.#owner : undefined
  }

  /** Bytes that are kept for this connection outside of its socket. Whatever keeps them adds and subtracts them here. */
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

  /** Until as many calls of `release`, the connection is not closed for being idle, or to make room. */
  retain(): void {
    this.#uses++
    this.#wasUsed = true
    this.unusedSinceMs = Number.POSITIVE_INFINITY
  }

  release(): void {
    if (--this.#uses === 0) this.unusedSinceMs = this.#clock.nowMs()
  }

  /** The handshake is done. Returns why the connection must be closed, or undefined. */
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
    // A resumed TLS session does not check this.
    return this.#expiresMs < Date.now() ? 'CERT_HAS_EXPIRED' : undefined
  }

  /** The limit that the connection has exceeded, in words; undefined if there is none. To be called regularly. */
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
