import type { Socket } from 'node:net'
import type { CertificatesCheck } from '../tls/handshake.js'
import { RecordFilter } from '../tls/record-filter.js'
import { HandshakeError } from '../tls/wire-reader.js'
import type { PortConnection } from './connection.js'
import type { ScheduleInput } from './input-queue.js'
import { SocketFilter } from './socket-filter.js'

/** Until the handshake is done. Enough for certificates with RSA keys of 4,096 bits and one intermediate authority. */
export const HANDSHAKE_BYTES_MAX = 6 * 1024
/** A few short messages, or nine key updates. */
const SMALL_READ_BYTES = 256

export interface TlsInputHandlers {
  /** Runs `action` in this turn of the event loop or a later one. */
  readonly schedule: (action: () => void) => void
  /** The first bytes have arrived. */
  readonly onBegun: (input: TlsInput) => void
  /** After the handshake: schedules the decryption of data that had to wait. */
  readonly scheduleHeld: ScheduleInput
  readonly checkChain: CertificatesCheck
  readonly onRefused: (reason: string) => void
}

/**
 * A socket as TLS sees it. TLS would otherwise read the socket itself, and do the work of any number of handshakes in one
 * turn. Once the handshake is done, the data passes unchanged. What can't pass at once is decrypted in steps: a client can make the data
 * of hundreds of connections wait, and then release all of it together.
 */
export class TlsInput extends SocketFilter {
  readonly connection: PortConnection
  readonly records: RecordFilter
  /** Everything that the client has sent is handled. */
  awaitsClient = false
  readonly #handlers: TlsInputHandlers
  #receivedBytes = 0
  #isSecure = false
  #isReading = true
  /** Kept until TLS reads again and its step runs, and dropped if the client closes before that. The socket is paused meanwhile. */
  #held: Buffer | undefined
  #isDue = false

  constructor(connection: PortConnection, socket: Socket, handlers: TlsInputHandlers) {
    // See `stopReadingAhead`.
    super(socket, { readableHighWaterMark: 1 })
    this.connection = connection
    this.records = new RecordFilter(handlers.checkChain)
    this.#handlers = handlers
    this.on('error', () => undefined)
    this.on('resume', () => this.#passHeldSoon())
    socket.on('data', (piece: Buffer) => this.#receive(piece))
    socket.on('end', () => this.#endInTurn(() => this.#endUnlessHeld()))
    socket.on('close', () => this.#endInTurn(() => this.destroy()))
  }

  /** The handshake is done. */
  open(): void {
    this.#isSecure = true
    this.records.onSecure()
  }

  setReading(isReading: boolean): void {
    this.#isReading = isReading
  }

  override _read(): void {
    if (this.#isSecure && this.#held === undefined) this.source.resume()
  }

  override _write(chunk: Buffer, encoding: BufferEncoding, callback: (error?: Error | null) => void): void {
    this.records.onSent(chunk)
    super._write(chunk, encoding, callback)
  }

  /** An unfinished handshake ends in a step of its own: freeing it takes up to 0.3 ms, and hundreds may end at once. */
  #endInTurn(action: () => void): void {
    const isInHandshake = this.#receivedBytes > 0 && !this.#isSecure && !this.destroyed
    if (isInHandshake) this.#handlers.schedule(action)
    else action()
  }

  /** With held data there is no orderly end: the socket closes next, and the data is dropped. */
  #endUnlessHeld(): void {
    if (this.#held === undefined) this.push(null)
  }

  #passHeldSoon(): void {
    if (this.#held === undefined || this.#isDue || this.isPaused()) return
    this.#isDue = true
    this.#handlers.scheduleHeld(this.#held.length <= SMALL_READ_BYTES ? 'new' : 'backlog', () => {
      this.#isDue = false
      if (this.isPaused()) return
      const piece = this.#held!
      this.#held = undefined
      this.#pass(piece)
      this.source.resume()
    })
  }

  #receive(piece: Buffer): void {
    if (!this.#isSecure) this.#receiveInHandshake(piece)
    else if (this.#isReading && !this.isPaused()) this.#pass(piece)
    else {
      this.#held = piece
      this.source.pause()
      this.#passHeldSoon()
    }
  }

  #receiveInHandshake(piece: Buffer): void {
    if (this.#receivedBytes === HANDSHAKE_BYTES_MAX)
      return this.#refuse(`more than ${HANDSHAKE_BYTES_MAX} bytes before the end of the handshake`)
    const isFirst = this.#receivedBytes === 0
    const allowed = piece.subarray(0, HANDSHAKE_BYTES_MAX - this.#receivedBytes)
    this.#receivedBytes += allowed.length
    this.source.pause()
    // A client may send a large request together with the end of its handshake.
    if (allowed.length < piece.length) this.source.unshift(piece.subarray(allowed.length))
    this.awaitsClient = false
    this.#handlers.schedule(() => {
      if (this.source.destroyed) return
      if (isFirst) this.#handlers.onBegun(this)
      this.#pass(allowed)
      this.awaitsClient = true
      this.source.resume()
    })
  }

  #pass(piece: Buffer): void {
    if (this.destroyed) return
    try {
      this.records.check(piece)
    } catch (error) {
      if (!(error instanceof HandshakeError)) throw error
      return this.#refuse(error.message)
    }
    this.push(piece)
  }

  #refuse(reason: string): void {
    this.#handlers.onRefused(`TLS: ${reason}`)
    this.destroy()
  }
}
