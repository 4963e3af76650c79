/** By default, files are read again at most this often. */
export const FRESH_MS = 1_000

/**
 * A value that is reloaded when its files change. While the files are invalid, the previous value stays in
 * use.
 */
export class Reloaded<T> {
  readonly #read: (before: T | undefined) => T
  readonly #onInvalid: (error: Error) => void
  #value: T
  #readMs = performance.now()
  /** Why the files were invalid when they were last read. */
  #problem: { readonly message: string; isReported: boolean } | undefined
  #secondLook: NodeJS.Timeout | undefined

  /**
   * `read` returns `before` if the files are unchanged, and throws if they are invalid. An error from the
   * first read is thrown here. A later error goes to `onInvalid`, once, if it persists for a second.
   */
  constructor(read: (before: T | undefined) => T, onInvalid: (error: Error) => void) {
    this.#read = read
    this.#onInvalid = onInvalid
    this.#value = read(undefined)
  }

  /**
   * Returns the same object until the files change. They are reread if the last read is older than
   * `ageMsMax`.
   */
  current(ageMsMax = FRESH_MS): T {
    if (performance.now() - this.#readMs > ageMsMax) this.#refresh()
    return this.#value
  }

  #refresh(): void {
    this.#readMs = performance.now()
    clearTimeout(this.#secondLook)
    try {
      this.#value = this.#read(this.#value)
      this.#problem = undefined
    } catch (error) {
      if (!(error instanceof Error)) throw error
      this.#reportIfLasting(error)
    }
  }

  /**
   * Reports an error only when it is seen twice, because replacing several files always leaves them briefly
   * invalid.
   */
  #reportIfLasting(error: Error): void {
    if (error.message !== this.#problem?.message) {
      this.#problem = { message: error.message, isReported: false }
      this.#secondLook = setTimeout(() => this.#refresh(), FRESH_MS).unref()
    } else if (!this.#problem.isReported) {
      this.#problem.isReported = true
      this.#onInvalid(error)
    }
  }
}
