import { readUnsigned, writeUnsigned } from '../../protocol/schema/big-endian.js'
import { FrameError } from './frame-error.js'

/**
 * On the wire, a frame is its type (1 byte), the length of its payload (4 bytes, big-endian), and the
 * payload.
 */
export const FRAME_TYPE = { data: 1, ping: 2, pong: 3, close: 4 } as const
const HEADER_BYTES = 5
const CHECK_SETUP =
  'check that no client port is given as a peer address, and that all nodes use TLS or none does'

export function withHeader(type: number, payload: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(HEADER_BYTES + payload.length)
  frame[0] = type
  writeUnsigned(frame, payload.length, 1, 4)
  frame.set(payload, HEADER_BYTES)
  return frame
}

/** Splits a byte stream into frames. It copies only frames that arrive in several pieces. */
export class FrameReader {
  readonly #header = Buffer.alloc(HEADER_BYTES)
  #headerBytes = 0
  #partial: Buffer | undefined
  #partialBytes = 0

  /** `bytesMax` limits the size of one payload. */
  constructor(public bytesMax: number) {}

  get bufferedBytes(): number {
    return this.#partial?.length ?? 0
  }

  /** Throws a `FrameError` as soon as a header is invalid. Nothing can be read after that. */
  read(piece: Buffer, onFrame: (type: number, payload: Buffer) => void): void {
    for (let at = 0; at < piece.length;) {
      while (this.#headerBytes < HEADER_BYTES && at < piece.length)
        this.#header[this.#headerBytes++] = piece[at++]!
      if (this.#headerBytes < HEADER_BYTES) return
      const length = this.#checkedLength()
      const part = piece.subarray(at, at + length - this.#partialBytes)
      at += part.length
      if (part.length < length) {
        this.#partial ??= Buffer.allocUnsafe(length)
        this.#partialBytes += part.copy(this.#partial, this.#partialBytes)
        if (this.#partialBytes < length) return
      }
      const payload = part.length < length ? this.#partial! : part
      this.#headerBytes = 0
      this.#partial = undefined
      this.#partialBytes = 0
      onFrame(this.#header[0]!, payload)
    }
  }

  #checkedLength(): number {
    const type = this.#header[0]!
    if (type < FRAME_TYPE.data || type > FRAME_TYPE.close)
      throw new FrameError(`this is not the peer protocol; ${CHECK_SETUP}`)
    const length = readUnsigned(this.#header, 1, 4)
    if (length > this.bytesMax) throw new FrameError(`${length} bytes; the limit is ${this.bytesMax} bytes`)
    return length
  }
}
