const LINES_MAX = 2_000
const LINE_LENGTH_MAX = 4_096
/**
 * The most characters kept. The tail is sent as one message, and its lines contain names that clients choose.
 */
const LENGTH_MAX = 512 * 1024

export class LogTail {
  readonly #lines: string[] = []
  #length = 0

  /** `line` must end with a newline. */
  add(line: string): void {
    const kept = line.length > LINE_LENGTH_MAX ? `${line.slice(0, LINE_LENGTH_MAX)}…\n` : line
    this.#lines.push(kept)
    this.#length += kept.length
    while (this.#lines.length > LINES_MAX || this.#length > LENGTH_MAX)
      this.#length -= this.#lines.shift()!.length
  }

  get text(): string {
    return this.#lines.join('')
  }
}
