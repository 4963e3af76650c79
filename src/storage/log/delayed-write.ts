/** Combines the requests of a short time into one write. One runs at a time, so that a disk that stalls gets no more of them. */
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

  /** A write begins after this call, within the delay from now or from the end of the one in progress. Throws if one has failed. */
  request(): void {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#isRequested) return
    this.#isRequested = true
    if (this.#writing === undefined) this.#schedule()
  }

  /** Makes a requested write without the delay. No request may follow. Never rejects. */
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
