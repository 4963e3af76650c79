/**
 * The flow-control credit that one frame from the gateway has used. It is returned when the last holder
 * releases it.
 */
export class Charge {
  readonly #onSettled: () => void
  /** The first holder is the step that processes the frame. */
  #holders = 1

  constructor(onSettled: () => void) {
    this.#onSettled = onSettled
  }

  hold(): this {
    this.#holders++
    return this
  }

  release(): void {
    if (--this.#holders === 0) this.#onSettled()
  }
}
