/** Counts the handles of a keeper under which work runs, also those that are lost. */
export class WorkCount {
  /** Called when some work has ended. */
  changed = (): void => {}
  #count = 0
  #onZero: (() => void) | undefined

  add(change: 1 | -1): void {
    this.#count += change
    if (change < 0) this.changed()
    if (this.#count === 0) this.#onZero?.()
  }

  /** Resolves when no work runs. Returns undefined if none runs now. It serves one caller at a time. */
  ended(): Promise<void> | undefined {
    if (this.#count === 0) return undefined
    return new Promise((resolve) => {
      this.#onZero = resolve
    })
  }
}
