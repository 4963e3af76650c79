import { FieldScanner } from './field-scanner.js'
import { READ_BYTES_MAX } from './limits.js'
import { WindowScanner } from './window-scanner.js'

export interface PieceLimits {
  readonly bytes: number
  /** A tiny frame can open or reset a stream, which takes 40 µs. */
  readonly controlFrames: number
  /** A field of one byte can refer to an invalid header of 4 KiB, which HTTP/2 checks again and then ignores: 17 to 47 µs. */
  readonly fields: number
  /** Each part is a call into HTTP/2, and a read can have hundreds of tiny frames. */
  readonly parts: number
}

export const FULL_PIECE: PieceLimits = { bytes: READ_BYTES_MAX, controlFrames: 15, fields: 16, parts: 64 }
/** Enough for a few messages on an open stream, and cheap whatever a client puts in it. */
export const SMALL_PIECE: PieceLimits = { bytes: READ_BYTES_MAX, controlFrames: 4, fields: 0, parts: 8 }
/**
 * Of the encoded headers of a call. Huffman coding takes at least 5 bits for a character, so no name can have 16,384. Node.js makes
 * each name a key, and V8 hashes such long ones by their length alone, so it would compare each with all earlier ones.
 */
export const HEADER_BLOCK_BYTES_MAX = 10_000

/** RFC 9113, sections 3.4, 4.1 and 6. Frames of a type above `continuation` are unknown, and are ignored. */
const PREFACE_BYTES = 24
const HEAD = { typeAt: 3, flagsAt: 4, streamAt: 5, bytes: 9 } as const
const FLAG = { endHeaders: 0x04, padded: 0x08, priority: 0x20 } as const
const PRIORITY_BYTES = 5
const TYPE = {
  data: 0,
  headers: 1,
  priority: 2,
  settings: 4,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
  unknown: 0xff,
} as const

/**
 * Follows the frames that a client sends, before HTTP/2 gets them, and divides them into pieces that take little time.
 *
 * A piece is what a connection may pass on in one step. It is divided into parts after each `DATA` frame. Node.js may pause there until a write is complete. It would then handle
 * the rest of what it was given without an event, and so outside of the `InputQueue`.
 *
 * It also hides `GOAWAY` from HTTP/2, which would close or destroy the session in the middle of a read: see
 * `SessionEnd`. The frame means nothing to a server that starts no streams, and the client closes the
 * connection when it is done. And it hides the dependencies of streams, in `PRIORITY` and in `HEADERS`, which RFC 9113
 * deprecates: 14 bytes can make HTTP/2 move all streams.
 */
export class FrameScanner {
  /** Of the head of the next frame. */
  #headBytes = 0
  #length = 0
  /** Of the current frame, as HTTP/2 gets it. */
  #type: number = TYPE.unknown
  /** The current frame belongs to a stream, not to the connection. */
  #isOfStream = false
  /** Of a `HEADERS` frame and those that continue it. */
  #blockBytes = 0
  /** The current frame does not end its headers. */
  #isContinued = false
  /** Of the payload. */
  #leftBytes = PREFACE_BYTES
  /** What a `HEADERS` frame still has before its fields, and what it has after them. */
  #hasPaddingLength = false
  #priorityBytes = 0
  #paddingBytes = 0
  readonly #fields = new FieldScanner()
  readonly #windows = new WindowScanner()
  /** What the current piece may still have. */
  readonly #room = { bytes: 0, controlFrames: 0, fields: 0, parts: 0 }

  /** Of the encoded headers of a call, if they have not all arrived. */
  get unfinishedHeaderBytes(): number {
    return this.#isContinued || this.#isInHeaders ? this.#blockBytes : 0
  }

  /** Why the connection must be closed, if so. The last part and all further data must then be dropped. */
  get abuse(): string | undefined {
    if (this.#blockBytes > HEADER_BLOCK_BYTES_MAX)
      return `encoded headers of more than ${HEADER_BLOCK_BYTES_MAX} bytes`
    return this.#windows.mayOverflow
      ? 'an initial window that could overflow those of its streams'
      : undefined
  }

  /** Whether the current piece can have another part. */
  get hasRoom(): boolean {
    const { bytes, controlFrames, fields, parts } = this.#room
    return bytes > 0 && controlFrames > 0 && parts > 0 && (fields > 0 || !this.#isInHeaders)
  }

  beginPiece(limits: PieceLimits): void {
    Object.assign(this.#room, limits)
  }

  /** Returns the beginning of the data, which must follow the part before it. The current piece must have room. */
  nextPart(data: Buffer): Buffer {
    const end = Math.min(data.length, this.#room.bytes)
    let at = 0
    while (at < end && this.hasRoom && this.abuse === undefined) {
      if (this.#leftBytes === 0) this.#scanHead(data, at++)
      else if (this.#isHeaders) this.#scanHeaders(data, at++)
      else if (this.#type === TYPE.settings) this.#windows.scanSettings(data[at++]!, --this.#leftBytes)
      else if (this.#type === TYPE.windowUpdate && this.#isOfStream)
        this.#windows.scanUpdate(data[at++]!, --this.#leftBytes)
      else at += this.#skipPayload(end - at)
      if (this.#type === TYPE.data && this.#headBytes === 0 && this.#leftBytes === 0) break
    }
    this.#room.bytes -= at
    this.#room.parts--
    return at === data.length ? data : data.subarray(0, at)
  }

  get #isHeaders(): boolean {
    return this.#type === TYPE.headers || this.#type === TYPE.continuation
  }

  get #isInHeaders(): boolean {
    return this.#isHeaders && this.#leftBytes > 0
  }

  #scanHead(data: Buffer, at: number): void {
    const byte = data[at]!
    if (this.#headBytes < HEAD.typeAt) this.#length = this.#length * 256 + byte
    else if (this.#headBytes === HEAD.typeAt) {
      this.#type = byte === TYPE.goAway || byte === TYPE.priority ? TYPE.unknown : byte
      data[at] = this.#type
      if (this.#isHeaders) this.#blockBytes = this.#length + (byte === TYPE.headers ? 0 : this.#blockBytes)
    } else if (this.#headBytes === HEAD.flagsAt) this.#scanFlags(byte)
    else this.#isOfStream = byte !== 0 || (this.#isOfStream && this.#headBytes > HEAD.streamAt)
    if (++this.#headBytes < HEAD.bytes) return
    if (this.#type !== TYPE.data && this.#type <= TYPE.continuation) this.#room.controlFrames--
    this.#leftBytes = this.#length
    this.#headBytes = 0
    this.#length = 0
  }

  #scanFlags(flags: number): void {
    this.#isContinued = this.#isHeaders && !(flags & FLAG.endHeaders)
    const ofHeaders = this.#type === TYPE.headers ? flags : 0
    this.#hasPaddingLength = (ofHeaders & FLAG.padded) !== 0
    this.#priorityBytes = ofHeaders & FLAG.priority ? PRIORITY_BYTES : 0
    this.#paddingBytes = 0
  }

  #scanHeaders(data: Buffer, at: number): void {
    if (this.#hasPaddingLength) {
      this.#hasPaddingLength = false
      this.#paddingBytes = data[at]!
    } else if (this.#priorityBytes > 0) {
      // Makes the stream depend on no other. The last byte is its weight.
      if (--this.#priorityBytes > 0) data[at] = 0
    } else if (this.#leftBytes > this.#paddingBytes && this.#fields.scan(data[at]!)) this.#room.fields--
    this.#leftBytes--
  }

  /** Returns how many bytes it has skipped. */
  #skipPayload(bytesMax: number): number {
    const bytes = Math.min(this.#leftBytes, bytesMax)
    this.#leftBytes -= bytes
    return bytes
  }
}
