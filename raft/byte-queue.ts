const PAGE_BYTES = 64 * 1024
/** The limit on spare pages. It covers what a typical compaction frees. */
const SPARE_PAGES_MAX = 64

/**
 * A queue of bytes, stored in pages. A position counts all bytes that were ever appended. Dropped pages are
 * reused, because only a rare full garbage collection would free them.
 */
export class ByteQueue {
  readonly #pages: Uint8Array[] = []
  readonly #spare: Uint8Array[] = []
  #droppedPages = 0
  #end = 0

  append(bytes: Uint8Array): void {
    for (let done = 0; done < bytes.length;) {
      const offset = this.#end % PAGE_BYTES
      if (offset === 0) this.#pages.push(this.#spare.pop() ?? new Uint8Array(PAGE_BYTES))
      const length = Math.min(bytes.length - done, PAGE_BYTES - offset)
      this.#pages.at(-1)!.set(length === bytes.length ? bytes : bytes.subarray(done, done + length), offset)
      done += length
      this.#end += length
    }
  }

  /** Copies the bytes from position `from` (inclusive) to `to` (exclusive). */
  read(from: number, to: number): Uint8Array {
    const bytes = new Uint8Array(to - from)
    for (let position = from; position < to;) {
      const offset = position % PAGE_BYTES
      const part = this.#pages[this.#pageOf(position)]!.subarray(offset, offset + to - position)
      bytes.set(part, position - from)
      position += part.length
    }
    return bytes
  }

  dropFrom(position: number): void {
    this.#pages.length = Math.ceil(position / PAGE_BYTES) - this.#droppedPages
    this.#end = position
  }

  dropBefore(position: number): void {
    const dropped = this.#pages.splice(0, this.#pageOf(position))
    this.#droppedPages += dropped.length
    this.#spare.push(...dropped.slice(0, SPARE_PAGES_MAX - this.#spare.length))
  }

  #pageOf(position: number): number {
    return Math.floor(position / PAGE_BYTES) - this.#droppedPages
  }
}
