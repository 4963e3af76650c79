import { createHash } from 'node:crypto'
import { DIGEST, DIGEST_BYTES, damaged, LENGTH_BYTES, MAGIC, PREFACE_BYTES } from './format.js'

/**
 * Reads the frames of a backup in one pass, so that it can come from a pipe. The last bytes are the checksum.
 */
export class Frames {
  readonly #parts: AsyncIterator<Uint8Array>
  readonly #digest = createHash(DIGEST)
  #buffered: Uint8Array[] = []
  #bufferedBytes = 0
  #takenBytes = 0
  /** The error of the source, if reading failed. It does not mean that the backup is damaged. */
  sourceError: unknown

  constructor(
    readonly name: string,
    parts: AsyncIterable<Uint8Array>,
  ) {
    this.#parts = parts[Symbol.asyncIterator]()
  }

  async preface(): Promise<number> {
    if (!(await this.#has(PREFACE_BYTES)))
      throw damaged(this.name, `it has ${this.#bufferedBytes} bytes, too few for a backup`)
    const preface = this.#take(PREFACE_BYTES)
    if (preface.toString('latin1', 0, MAGIC.length) !== MAGIC)
      throw damaged(this.name, 'it is not a Lockkeeper backup')
    return preface.readUInt32BE(MAGIC.length)
  }

  async isAtEnd(): Promise<boolean> {
    return !(await this.#has(1))
  }

  async next(): Promise<Buffer> {
    if (await this.#has(LENGTH_BYTES)) {
      const length = this.#take(LENGTH_BYTES).readUInt32BE()
      if (await this.#has(length)) return this.#take(length)
    }
    throw damaged(this.name, 'it ends too early')
  }

  /** Skips what is left, and verifies the checksum. Returns the size and the SHA-256 of the whole backup. */
  async finish(): Promise<{ bytes: number; checksum: string }> {
    while (await this.#has(1)) this.#take(this.#bufferedBytes - DIGEST_BYTES)
    const expected = this.#digest.copy().digest()
    if (!this.#take(DIGEST_BYTES).equals(expected)) throw damaged(this.name, 'its checksum does not match')
    return { bytes: this.#takenBytes, checksum: this.#digest.digest('hex') }
  }

  async close(): Promise<void> {
    await this.#parts.return?.()
  }

  /** Reads ahead, and resolves with true if at least `length` bytes remain before the final checksum. */
  async #has(length: number): Promise<boolean> {
    while (this.#bufferedBytes < length + DIGEST_BYTES) {
      const { done, value } = await this.#parts.next().catch((error: unknown) => {
        this.sourceError = error
        throw error
      })
      if (done) return false
      this.#buffered.push(value)
      this.#bufferedBytes += value.length
    }
    return true
  }

  #take(length: number): Buffer {
    const all = Buffer.concat(this.#buffered)
    const taken = all.subarray(0, length)
    this.#buffered = [all.subarray(length)]
    this.#bufferedBytes -= length
    this.#takenBytes += length
    this.#digest.update(taken)
    return taken
  }
}
