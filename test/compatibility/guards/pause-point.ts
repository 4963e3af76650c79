/** A place at which code waits until the test lets it continue. */
export class PausePoint {
  #reach!: () => void
  resume!: () => void
  readonly reached = new Promise<void>((resolve) => {
    this.#reach = resolve
  })
  readonly #resumed = new Promise<void>((resolve) => {
    this.resume = resolve
  })

  readonly wait = (): Promise<void> => {
    this.#reach()
    return this.#resumed
  }
}
