const LINES_MAX = 2_000
const LINE_LENGTH_MAX = 4_096

/** The newest lines of a log. */
export class LogTail {
  readonly #lines: string[] = []

  /** `line` ends with a newline. */
  add(line: string): void {
    this.#lines.push(line.length > LINE_LENGTH_MAX ? `${line.slice(0, LINE_LENGTH_MAX)}…\n` : line)
    if (this.#lines.length > LINES_MAX) this.#lines.shift()
  }

  get text(): string {
    return this.#lines.join('')
  }
}
