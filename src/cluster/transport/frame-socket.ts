import type { Socket } from 'node:net'
import type { Clock, Timer } from '../../platform/clock.js'
import type { FenceReason } from '../../replica/ports/identity-store.js'
import { decode, pack, unpack } from './frame.js'
import { FrameError } from './frame-error.js'
import { FRAME_TYPE, FrameReader, withHeader } from './frame-reader.js'
import { readCloseReason, writeCloseReason } from './generated.js'
import { HELLO_BYTES_MAX, LINGER_MS, OPEN_PINGS_MAX, PING_MS, SILENT_PINGS_MAX } from './limits.js'

export interface FrameHandlers {
  /** If this handler throws a `FrameError`, the connection is closed with that reason. */
  readonly onFrame: (frame: Buffer) => void
  /**
   * Called once, whichever end closes. `fenceReason` is set if the peer reports that this node has lost
   * acknowledged data.
   */
  readonly onEnd: (reason: string, fenceReason?: FenceReason) => void
  readonly onRoundTrip?: (tookMs: number) => void
}

export interface SocketObserver {
  /** Called with the change, positive or negative, in the bytes buffered for incomplete frames. */
  readonly onBuffered: (bytes: number) => void
  readonly onRefused: (reason: string, kind: string) => void
}

const EMPTY = Buffer.alloc(0)

/**
 * One end of a TCP or TLS connection between nodes. Both ends send pings, so silence means that the other end
 * is frozen or cut off, which TCP alone would take minutes to notice. After the hello, any byte counts as a
 * sign of life, because pongs can wait behind a large frame on a slow link.
 */
export class FrameSocket {
  /** The handlers may be replaced at any time, even between two frames of one read. */
  handlers: FrameHandlers
  readonly #socket: Socket
  readonly #clock: Clock
  readonly #observer: SocketObserver | undefined
  readonly #reader = new FrameReader(HELLO_BYTES_MAX)
  #timer: Timer
  #isOpen = true
  /**
   * The pings sent since anything was last received. Elapsed time would mislead after this process was
   * frozen, while frames wait unread in the socket.
   */
  #silentPings = 0
  #openPings = 0
  #pingedAtMs = 0
  #isGreeted = false
  #unsentPongs = 0

  constructor(socket: Socket, clock: Clock, handlers: FrameHandlers, observer?: SocketObserver) {
    this.handlers = handlers
    this.#socket = socket
    this.#clock = clock
    this.#observer = observer
    this.#timer = clock.after(PING_MS, () => this.#ping())
    socket.on('data', (piece: Buffer) => this.#read(piece))
    socket.on('error', (error) => this.#end(reasonOf(error)))
    for (const event of ['end', 'close']) socket.on(event, () => this.#end('the peer closed the connection'))
  }

  get isOpen(): boolean {
    return this.#isOpen
  }

  /**
   * Raises the frame size limit. Until then it is the size of a hello, because the other end is not trusted
   * yet.
   */
  allowFrames(bytesMax: number): void {
    this.#reader.bytesMax = bytesMax
    this.#isGreeted = true
  }

  /** `onWritten` is called when the operating system has accepted the frame, or the connection has ended. */
  send(frame: Buffer, onWritten?: () => void): void {
    if (this.#isOpen) this.#write(FRAME_TYPE.data, frame, onWritten)
  }

  /**
   * Sends a frame. Returns false under backpressure, and only then calls `onDrained` once the socket has
   * drained.
   */
  stream(frame: Buffer, onDrained: () => void): boolean {
    if (!this.#isOpen || this.#write(FRAME_TYPE.data, frame)) return true
    this.#socket.once('drain', onDrained)
    return false
  }

  /**
   * Sends the reason to the other end, and closes. Logging is rate-limited by `kind`, which groups similar
   * reasons.
   */
  close(reason: string, fenceReason?: FenceReason, kind = reason): void {
    if (!this.#isOpen) return
    this.#isOpen = false
    this.#observer?.onRefused(reason, kind)
    this.#socket.end(withHeader(FRAME_TYPE.close, pack(writeCloseReason({ reason, fenceReason }))))
    this.#timer.cancel()
    this.#timer = this.#clock.after(LINGER_MS, () => this.destroy())
    this.handlers.onEnd(reason)
  }

  /** Closes at once, dropping data that the operating system has not accepted yet. */
  destroy(): void {
    this.#end('the connection was closed')
  }

  #end(reason: string, fenceReason?: FenceReason): void {
    const wasOpen = this.#isOpen
    this.#isOpen = false
    this.#timer.cancel()
    this.#socket.destroy()
    if (wasOpen) this.handlers.onEnd(reason, fenceReason)
  }

  #write(type: number, payload: Buffer, onWritten?: () => void): boolean {
    return this.#socket.write(withHeader(type, payload), onWritten)
  }

  #read(piece: Buffer): void {
    if (!this.#isOpen) return
    if (this.#isGreeted) this.#silentPings = 0
    const bytesBefore = this.#reader.bufferedBytes
    try {
      this.#reader.read(piece, this.#receive)
    } catch (error) {
      if (!(error instanceof FrameError)) throw error
      this.close(`malformed frame: ${error.message}`, undefined, 'malformed frame')
    }
    this.#observer?.onBuffered(this.#reader.bufferedBytes - bytesBefore)
  }

  readonly #receive = (type: number, payload: Buffer): void => {
    if (!this.#isOpen) return
    this.#silentPings = 0
    if (type === FRAME_TYPE.data) return this.handlers.onFrame(payload)
    if (type === FRAME_TYPE.ping) return this.#pong()
    if (type === FRAME_TYPE.pong) return this.#onPong()
    const { reason, fenceReason } = decode('reason', unpack(payload), readCloseReason)
    this.#end(reason, fenceReason)
  }

  #ping(): void {
    if (this.#silentPings++ === SILENT_PINGS_MAX)
      return this.#end(`nothing was received for ${SILENT_PINGS_MAX * PING_MS} ms`)
    this.#timer = this.#clock.after(PING_MS, () => this.#ping())
    this.#openPings++
    this.#pingedAtMs = this.#clock.nowMs()
    this.#write(FRAME_TYPE.ping, EMPTY)
  }

  #pong(): void {
    if (this.#unsentPongs++ === OPEN_PINGS_MAX) throw new FrameError('too many pings')
    this.#write(FRAME_TYPE.pong, EMPTY, () => this.#unsentPongs--)
  }

  #onPong(): void {
    if (this.#openPings === 0) throw new FrameError('a pong without a ping')
    // If several pings were outstanding, only the newest is measured.
    if (--this.#openPings === 0) this.handlers.onRoundTrip?.(this.#clock.nowMs() - this.#pingedAtMs)
  }
}

/**
 * Describes a socket error. For TLS it uses `reason`, because OpenSSL's `message` includes source file names.
 * An error from trying several addresses has only a `code`.
 */
function reasonOf({ reason, message, code }: NodeJS.ErrnoException & { readonly reason?: string }): string {
  return reason === undefined ? message || `connect ${code}` : `TLS: ${reason}`
}
