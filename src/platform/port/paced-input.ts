import type { Socket } from 'node:net'
import { Fifo } from '../../collections/fifo.js'
import { FrameScanner } from './frame-scanner.js'

/** With this many, the socket stops reading. They may be single bytes. */
const HELD_PIECES_MAX = 4
/** More than can be on its way when a session is closed. Reading turns may not count it, so the socket is closed beyond this. */
const DISCARDED_BYTES_MAX = 256 * 1024

/**
 * Makes a socket emit one piece of the `FrameScanner` at a time. The rest follows when the events of that piece are handled.
 * Otherwise HTTP/2 would get a whole record of TLS, or all that has arrived while it was writing, without a pause.
 */
export class PacedInput {
  readonly #socket: Socket
  readonly #onLargeHeaders: () => void
  readonly #push: (piece: Buffer | null) => boolean
  /** Null is the end of the data. */
  readonly #held = new Fifo<Buffer | null>()
  readonly #scanner = new FrameScanner()
  #heldPieces = 0
  #heldBytes = 0
  #isDiscarding = false
  #discardedBytes = 0
  #isReading = true
  #isDue = false

  /** After `onLargeHeaders` the socket emits no further data, and must be closed. */
  constructor(socket: Socket, onLargeHeaders: () => void) {
    this.#socket = socket
    this.#onLargeHeaders = onLargeHeaders
    this.#push = socket.push.bind(socket)
    socket.push = (data: Buffer | null) => this.#receive(data)
    // The socket asks for more after each piece, and a record of TLS would bring four.
    const read = socket._read.bind(socket)
    socket._read = (size) => {
      if (this.#heldPieces < HELD_PIECES_MAX) read(size)
    }
    socket.on('resume', () => this.#emitSoon())
  }

  /** Also the unfinished headers that HTTP/2 keeps, which take up to twice their encoded size. */
  get heldBytes(): number {
    return this.#heldBytes + 2 * this.#scanner.unfinishedHeaderBytes
  }

  setReading(isReading: boolean): void {
    this.#isReading = isReading
    this.#emitSoon()
  }

  /** From now on the socket emits only its end. */
  discard(): void {
    this.#isDiscarding = true
  }

  /** Returns whether the socket may read more. */
  #receive(data: Buffer | null): boolean {
    if (data === null) this.#hold(null)
    else
      for (let at = 0; at < data.length; ) {
        const piece = this.#scanner.nextPiece(at === 0 ? data : data.subarray(at))
        if (this.#scanner.isBlockTooLarge) {
          this.#onLargeHeaders()
          return false
        }
        this.#hold(piece)
        at += piece.length
      }
    if (!this.#isDue) this.#emit()
    return this.#heldPieces < HELD_PIECES_MAX
  }

  #hold(piece: Buffer | null): void {
    this.#held.push(piece)
    this.#heldPieces++
    this.#heldBytes += piece?.length ?? 0
  }

  #emit(): void {
    if (!this.#canEmit) return
    const piece = this.#held.shift() as Buffer | null
    this.#heldPieces--
    this.#heldBytes -= piece?.length ?? 0
    if (this.#isDiscarding && piece !== null) this.#drop(piece)
    else this.#push(piece)
    this.#emitSoon()
  }

  #drop(piece: Buffer): void {
    this.#discardedBytes += piece.length
    if (this.#discardedBytes > DISCARDED_BYTES_MAX) this.#socket.destroy()
    // An empty piece makes the socket ask for more.
    else this.#push(piece.subarray(0, 0))
  }

  #emitSoon(): void {
    if (this.#isDue || !this.#canEmit) return
    this.#isDue = true
    process.nextTick(() => {
      this.#isDue = false
      this.#emit()
    })
  }

  get #canEmit(): boolean {
    return (
      this.#held.first !== undefined && this.#isReading && !this.#socket.isPaused() && !this.#socket.destroyed
    )
  }
}
