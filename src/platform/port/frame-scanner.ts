import { READ_BYTES_MAX } from './limits.js'

/**
 * Of frames with headers in one piece, with their heads: an empty one opens a stream. Each byte of a payload can refer to an invalid header of 4 KiB, which
 * HTTP/2 checks again and then ignores: 17 to 47 µs.
 */
export const HEADER_BYTES_PER_PIECE = 128
/**
 * Of the encoded headers of a call. Huffman coding takes at least 5 bits for a character, so no name can have 16,384. Node.js makes
 * each name a key, and V8 hashes such long ones by their length alone, so it would compare each with all earlier ones.
 */
export const HEADER_BLOCK_BYTES_MAX = 10_000

/** RFC 9113, sections 3.4, 4.1 and 6. Frames of an unknown type are ignored. */
const PREFACE_BYTES = 24
const HEAD = { typeAt: 3, flagsAt: 4, bytes: 9 } as const
const END_HEADERS = 4
const TYPE = { headers: 1, priority: 2, goAway: 7, continuation: 9, unknown: 0xff } as const

/**
 * Follows the frames that a client sends, before HTTP/2 gets them, and divides them into pieces that take little time.
 *
 * It also hides `GOAWAY` from HTTP/2, which would close or destroy the session in the middle of a read: see
 * `SessionEnd`. The frame means nothing to a server that starts no streams, and the client closes the
 * connection when it is done. And it hides `PRIORITY`, which RFC 9113 deprecates: 14 bytes can make HTTP/2 move all streams.
 */
export class FrameScanner {
  /** Of the head of the next frame. */
  #headBytes = 0
  #length = 0
  #isHeaders = false
  /** Of a `HEADERS` frame and those that continue it. */
  #blockBytes = 0
  /** The current frame does not end its headers. */
  #isContinued = false
  /** Of the payload. */
  #leftBytes = PREFACE_BYTES

  /** Of the encoded headers of a call, if they have not all arrived. */
  get unfinishedHeaderBytes(): number {
    return this.#isContinued || (this.#isHeaders && this.#leftBytes > 0) ? this.#blockBytes : 0
  }

  /** Whether the headers of a call exceed the limit. The last piece and all further data must then be dropped. */
  get isBlockTooLarge(): boolean {
    return this.#blockBytes > HEADER_BLOCK_BYTES_MAX
  }

  /** Returns the first piece of the data, which must follow the piece before it. */
  nextPiece(data: Buffer): Buffer {
    const end = Math.min(data.length, READ_BYTES_MAX)
    let headerRoom = HEADER_BYTES_PER_PIECE
    let at = 0
    while (at < end && headerRoom > 0 && !this.isBlockTooLarge) {
      if (this.#leftBytes === 0) {
        this.#scanHead(data, at++)
        if (this.#isHeaders && this.#headBytes === 0) headerRoom -= HEAD.bytes
      } else {
        const bytes = Math.min(this.#leftBytes, end - at, this.#isHeaders ? headerRoom : end)
        if (this.#isHeaders) headerRoom -= bytes
        this.#leftBytes -= bytes
        at += bytes
      }
    }
    return at === data.length ? data : data.subarray(0, at)
  }

  #scanHead(data: Buffer, at: number): void {
    const byte = data[at]!
    if (this.#headBytes < HEAD.typeAt) this.#length = this.#length * 256 + byte
    else if (this.#headBytes === HEAD.typeAt) {
      this.#isHeaders = byte === TYPE.headers || byte === TYPE.continuation
      if (this.#isHeaders) this.#blockBytes = this.#length + (byte === TYPE.headers ? 0 : this.#blockBytes)
      if (byte === TYPE.goAway || byte === TYPE.priority) data[at] = TYPE.unknown
    } else if (this.#headBytes === HEAD.flagsAt) this.#isContinued = this.#isHeaders && !(byte & END_HEADERS)
    if (++this.#headBytes < HEAD.bytes) return
    this.#leftBytes = this.#length
    this.#headBytes = 0
    this.#length = 0
  }
}
