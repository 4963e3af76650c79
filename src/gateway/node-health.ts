import type { Clock, Timer } from '../platform/clock.js'

/** How long a node without a leader delays its replies to health checks. An ordinary election takes less. */
export const ELECTION_GRACE_MS = 2_000

/**
 * Tracks whether this node has a leader, for health checks that must not fail during an ordinary election.
 */
export class ServingHealth {
  readonly #clock: Pick<Clock, 'after'>
  #isServing = false
  #election: { readonly timer: Timer; readonly end: (isHealthy: boolean) => void } | undefined
  #isHealthy: boolean | Promise<boolean> = false

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock
    this.#awaitLeader()
  }

  /** During an election, this is a promise of its outcome. */
  get isHealthy(): boolean | Promise<boolean> {
    return this.#isHealthy
  }

  setServing(isServing: boolean): void {
    if (isServing === this.#isServing) return
    this.#isServing = isServing
    if (isServing) this.#settle(true)
    else this.#awaitLeader()
  }

  #awaitLeader(): void {
    this.#isHealthy = new Promise((end) => {
      this.#election = { timer: this.#clock.after(ELECTION_GRACE_MS, () => this.#settle(false)), end }
    })
  }

  #settle(isHealthy: boolean): void {
    this.#isHealthy = isHealthy
    this.#election?.timer.cancel()
    this.#election?.end(isHealthy)
    this.#election = undefined
  }
}
