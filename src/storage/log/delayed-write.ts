/**
 * Combines the requests within a short delay into one write. Only one write runs at a time, so that writes
 * don't pile up on a stalled disk.
 */
export class DelayedWrite {
  readonly #delayMs: number
  readonly #write: () => Promise<unknown>
  #timer: NodeJS.Timeout | undefined
  #writing: Promise<void> | undefined
  #isRequested = false
  #failure: unknown

  constructor(delayMs: number, write: () => Promise<unknown>) {
    this.#delayMs = delayMs
    this.#write = write
  }

  /**
   * Schedules a write. The delay counts from now, or from the end of the write in progress. Throws if an
   * earlier write has failed.
   */
  request(): void {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#isRequested) return
    this.#isRequested = true
    if (this.#writing === undefined) this.#schedule()
  }

  /** Performs any requested write at once. No request may follow. Never rejects. */
  async finish(): Promise<void> {
    await this.#writing
    clearTimeout(this.#timer)
    if (this.#isRequested && this.#failure === undefined) this.#begin()
    await this.#writing
  }

  #schedule(): void {
    this.#timer = this.#timer?.refresh() ?? setTimeout(this.#begin, this.#delayMs)
  }

  readonly #begin = (): void => {
    this.#isRequested = false
    this.#writing = this.#write().then(
      () => {
        this.#writing = undefined
        if (this.#isRequested) this.#schedule()
      },
      (error: unknown) => {
        this.#failure = error
      },
    )
  }
}
