/**
 * The framing of the native protocol, and of the link between the gateway and the core: see
 * docs/internals/writing-a-client.md. A frame is the length of its payload (4 bytes), its type (1 byte), the
 * number of its call (4 bytes), and the payload. Numbers are big-endian.
 */
import { readUnsigned, writeUnsigned } from './schema/big-endian.js'

export const FRAME = {
  open: 1,
  message: 2,
  end: 3,
  resume: 4,
  ping: 5,
  pong: 6,
  // The remaining types are used only between the gateway and the core.
  pause: 7,
  credit: 8,
  control: 9,
  charge: 10,
} as const

/** Each end sends this before its first frame. HTTP/1 and HTTP/2 servers reject it immediately. */
export const PREFACE = 'LOCKKEEPER/1\r\n\r\n'
export const NATIVE_ALPN = 'lockkeeper/1'
export const NO_PAYLOAD: Uint8Array = new Uint8Array(0)

const HEADER_BYTES = 9

export class OversizedFrameError extends Error {
  override readonly name = 'OversizedFrameError'
}

export type FrameListener = (type: number, call: number, payload: Buffer) => void

/** Splits a byte stream into frames. Only frames that arrive in several pieces are copied. */
export class CallFrameReader {
  readonly #payloadBytesMax: number
  readonly #onFrame: FrameListener
  /** The buffer for an incomplete frame. It has the size of a header until the frame's length is known. */
  #partial: Buffer | undefined
  #partialBytes = 0

  constructor(payloadBytesMax: number, onFrame: FrameListener) {
    this.#payloadBytesMax = payloadBytesMax
    this.#onFrame = onFrame
  }

  get bufferedBytes(): number {
    return this.#partialBytes
  }

  /**
   * Throws an `OversizedFrameError` as soon as a header announces too large a payload. The reader is unusable
   * after that.
   */
  read(piece: Buffer): void {
    let at = 0
    while (at < piece.length) {
      const hasHeader = this.#partial === undefined && piece.length - at >= HEADER_BYTES
      const end = hasHeader ? at + this.#lengthAt(piece, at) : Number.POSITIVE_INFINITY
      if (end <= piece.length) {
        this.#deliver(piece, at, end)
        at = end
      } else at += this.#keep(piece, at)
    }
  }

  /** Appends to the incomplete frame, and returns the number of bytes consumed. */
  #keep(piece: Buffer, at: number): number {
    const partial = this.#partial ?? Buffer.allocUnsafe(HEADER_BYTES)
    const taken = piece.copy(partial, this.#partialBytes, at)
    this.#partial = partial
    this.#partialBytes += taken
    if (this.#partialBytes < partial.length) return taken
    const length = this.#lengthAt(partial, 0)
    if (length > partial.length) {
      this.#partial = Buffer.allocUnsafe(length)
      partial.copy(this.#partial)
    } else {
      this.#partial = undefined
      this.#partialBytes = 0
      this.#deliver(partial, 0, length)
    }
    return taken
  }

  #lengthAt(bytes: Buffer, at: number): number {
    const length = readUnsigned(bytes, at, 4)
    if (length <= this.#payloadBytesMax) return HEADER_BYTES + length
    throw new OversizedFrameError(`a frame of ${length} bytes; the limit is ${this.#payloadBytesMax} bytes`)
  }

  #deliver(bytes: Buffer, at: number, end: number): void {
    this.#onFrame(bytes[at + 4]!, readUnsigned(bytes, at + 5, 4), bytes.subarray(at + HEADER_BYTES, end))
  }
}

/** Gathers the frames of one turn of the event loop, so that they share one write. */
export class CallFrameWriter {
  readonly #clock: { soon(action: () => void): void }
  readonly #write: (bytes: Buffer) => void
  /** The type and call number of each frame, interleaved. */
  #numbers: number[] = []
  #payloads: Uint8Array[] = []
  #bytes = 0

  constructor(clock: { soon(action: () => void): void }, write: (bytes: Buffer) => void) {
    this.#clock = clock
    this.#write = write
  }

  get bufferedBytes(): number {
    return this.#bytes
  }

  /** `payload` must not change until it is written. */
  add(type: number, call: number, payload: Uint8Array = NO_PAYLOAD): void {
    if (this.#bytes === 0) this.#clock.soon(this.flush)
    this.#numbers.push(type, call)
    this.#payloads.push(payload)
    this.#bytes += HEADER_BYTES + payload.length
  }

  readonly flush = (): void => {
    if (this.#bytes === 0) return
    const bytes = Buffer.allocUnsafe(this.#bytes)
    const numbers = this.#numbers
    const payloads = this.#payloads
    this.#numbers = []
    this.#payloads = []
    this.#bytes = 0
    for (let k = 0, at = 0; k < payloads.length; k++) {
      const payload = payloads[k]!
      writeUnsigned(bytes, payload.length, at, 4)
      bytes[at + 4] = numbers[2 * k]!
      writeUnsigned(bytes, numbers[2 * k + 1]!, at + 5, 4)
      bytes.set(payload, at + HEADER_BYTES)
      at += HEADER_BYTES + payload.length
    }
    this.#write(bytes)
  }
}
