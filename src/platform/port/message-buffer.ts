import { copyIfSmallView } from '../small-views.js'

/** gRPC's prefix of each message: a byte for the compression, and the length. */
const HEAD_BYTES = 5
/** A full buffer grows by this factor. It shrinks when it is half empty. */
const GROWTH = 1.5
/** Room beyond the end of the next message. Flow control lets about as much follow an unread one. */
const SPARE_BYTES_MAX = 64 * 1024
const EMPTY: Buffer = Buffer.alloc(0)

/** What precedes a message. */
export interface MessageHead {
  readonly isCompressed: boolean
  readonly length: number
}

/**
 * The unread data of a gRPC call, in one buffer. A client may send it in pieces of one byte, or as thousands of empty
 * messages, so there is no object for either.
 */
export class MessageBuffer {
  /** Begins with the next message. After the data, it has room for more. */
  #buffer = EMPTY
  #length = 0

  /** Of the data. It keeps up to twice as much memory, whatever length a head announces. */
  get length(): number {
    return this.#length
  }

  /** Of the next message; undefined if it has not arrived. */
  get head(): MessageHead | undefined {
    if (this.#length < HEAD_BYTES) return undefined
    return { isCompressed: this.#buffer[0] !== 0, length: this.#buffer.readUInt32BE(1) }
  }

  get hasMessage(): boolean {
    return this.#length >= this.#messageEnd
  }

  push(piece: Buffer): void {
    const length = this.#length + piece.length
    if (this.#length === 0) this.#buffer = copyIfSmallView(piece)
    else {
      if (length > this.#buffer.length) this.#resize(this.#roomFor(length))
      this.#buffer.set(piece, this.#length)
    }
    this.#length = length
  }

  /** Removes the next message, which must be complete, and returns it without its head. */
  shift(): Buffer {
    const end = this.#messageEnd
    const message = copyIfSmallView(this.#buffer.subarray(HEAD_BYTES, end))
    this.#length -= end
    this.#buffer = this.#length === 0 ? EMPTY : this.#buffer.subarray(end)
    if (this.#length < this.#buffer.buffer.byteLength / 2) this.#resize(this.#length)
    return message
  }

  get #messageEnd(): number {
    return HEAD_BYTES + (this.#length < HEAD_BYTES ? 0 : this.#buffer.readUInt32BE(1))
  }

  /** A large message keeps its buffer until it is processed, and only its own length is counted. */
  #roomFor(length: number): number {
    return Math.min(Math.ceil(GROWTH * length), Math.max(length, this.#messageEnd) + SPARE_BYTES_MAX)
  }

  #resize(bytes: number): void {
    const resized = Buffer.allocUnsafeSlow(bytes)
    this.#buffer.copy(resized, 0, 0, this.#length)
    this.#buffer = resized
  }
}
