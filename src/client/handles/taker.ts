/** One run of a function under a lock, as the handles that it has taken see it. A reference to that lock would keep all that it stems from. */
export class Taker {
  /** The token of the lock under which this work runs. */
  readonly token: number
  #listeners: (() => void)[] | undefined = []

  constructor(token: number) {
    this.token = token
  }

  get isRunning(): boolean {
    return this.#listeners !== undefined
  }

  onEnd(listener: () => void): void {
    this.#listeners?.push(listener)
  }

  end(): void {
    const listeners = this.#listeners ?? []
    this.#listeners = undefined
    for (const listener of listeners) listener()
  }
}
