/** Somebody who uses or changes the cluster in a run, from the beginning until it has to finish. */
export abstract class Actor {
  /** It has to begin nothing new. */
  protected isEnding = false
  #isIdle = false

  get idle(): boolean {
    return this.#isIdle
  }

  finish(): void {
    this.isEnding = true
  }

  /** `live` resolves when everything has ended. */
  protected begin(live: () => Promise<void>): void {
    void live().then(() => {
      this.#isIdle = true
    })
  }
}
