/** By default, files are read again at most this often. */
export const FRESH_MS = 1_000

/**
 * A value that is made of files, which can be replaced at any time. Files that are invalid are not used, and the value
 * before them stays in use.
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
   * `read` returns `before` if the files are the same, and throws if they are invalid. `onInvalid` is called once for
   * each reason why newer files are not used, if it lasts for a second.
   *
   * Throws as `read` does.
   */
  constructor(read: (before: T | undefined) => T, onInvalid: (error: Error) => void) {
    this.#read = read
    this.#onInvalid = onInvalid
    this.#value = read(undefined)
  }

  /** The same object until the files change. They are read again if that was last done more than `ageMsMax` ago. */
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

  /** Files are written one after the other, so every replacement makes them invalid for a moment. */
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
