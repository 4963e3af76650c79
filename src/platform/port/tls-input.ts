import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { CertificatesCheck } from '../../tls/client-handshake.js'
import { RecordFilter } from '../../tls/record-filter.js'
import { HandshakeError } from '../../tls/wire-reader.js'
import type { PortConnection } from './connection.js'

/** Until the handshake is done. Enough for certificates with RSA keys of 4,096 bits and one intermediate authority. */
export const HANDSHAKE_BYTES_MAX = 6 * 1024

export interface TlsInputHandlers {
  /** Runs `action` in this turn of the event loop or a later one. */
  readonly schedule: (action: () => void) => void
  /** The first bytes have arrived. */
  readonly onBegun: (input: TlsInput) => void
  readonly checkChain: CertificatesCheck
  readonly onRefused: (reason: string) => void
}

/**
 * A socket as TLS sees it. TLS would otherwise read the socket itself, and do the work of any number of handshakes in one
 * turn. Once the handshake is done, the data passes unchanged.
 */
export class TlsInput extends Duplex {
  readonly connection: PortConnection
  readonly records: RecordFilter
  /** Everything that the client has sent is handled. */
  awaitsClient = false
  readonly #socket: Socket
  readonly #handlers: TlsInputHandlers
  #receivedBytes = 0
  #isSecure = false

  constructor(connection: PortConnection, socket: Socket, handlers: TlsInputHandlers) {
    // See `stopReadingAhead`.
    super({ readableHighWaterMark: 1 })
    this.connection = connection
    this.records = new RecordFilter(handlers.checkChain)
    this.#socket = socket
    this.#handlers = handlers
    this.on('error', () => undefined)
    socket.on('data', (piece: Buffer) => this.#receive(piece))
    socket.on('end', () => this.#endInTurn(() => this.push(null)))
    socket.on('close', () => this.#endInTurn(() => this.destroy()))
  }

  /** The handshake is done. */
  open(): void {
    this.#isSecure = true
    this.records.onSecure()
  }

  override _read(): void {
    if (this.#isSecure) this.#socket.resume()
  }

  override _write(chunk: Buffer, _: BufferEncoding, callback: (error?: Error | null) => void): void {
    this.records.onSent(chunk)
    this.#socket.write(chunk, callback)
  }

  override _final(callback: (error?: Error | null) => void): void {
    this.#socket.end(callback)
  }

  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    this.#socket.destroy()
    callback(error)
  }

  /** An unfinished handshake ends in a step of its own: freeing it takes up to 0.3 ms, and hundreds may end at once. */
  #endInTurn(action: () => void): void {
    const isInHandshake = this.#receivedBytes > 0 && !this.#isSecure && !this.destroyed
    if (isInHandshake) this.#handlers.schedule(action)
    else action()
  }

  #receive(piece: Buffer): void {
    if (this.#isSecure) {
      if (!this.#pass(piece)) this.#socket.pause()
      return
    }
    if (this.#receivedBytes === HANDSHAKE_BYTES_MAX)
      return this.#refuse(`more than ${HANDSHAKE_BYTES_MAX} bytes before the end of the handshake`)
    const isFirst = this.#receivedBytes === 0
    const allowed = piece.subarray(0, HANDSHAKE_BYTES_MAX - this.#receivedBytes)
    this.#receivedBytes += allowed.length
    this.#socket.pause()
    // A client may send a large request together with the end of its handshake.
    if (allowed.length < piece.length) this.#socket.unshift(piece.subarray(allowed.length))
    this.awaitsClient = false
    this.#handlers.schedule(() => {
      if (this.#socket.destroyed) return
      if (isFirst) this.#handlers.onBegun(this)
      this.#pass(allowed)
      this.awaitsClient = true
      this.#socket.resume()
    })
  }

  /** Returns whether TLS wants more. */
  #pass(piece: Buffer): boolean {
    if (this.destroyed) return false
    try {
      this.records.check(piece)
    } catch (error) {
      if (!(error instanceof HandshakeError)) throw error
      this.#refuse(error.message)
      return false
    }
    return this.push(piece)
  }

  #refuse(reason: string): void {
    this.#handlers.onRefused(`TLS: ${reason}`)
    this.destroy()
  }
}
