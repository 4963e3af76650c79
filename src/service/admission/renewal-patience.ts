import type { Clock } from '../../platform/clock.js'
import type { ConnectedClient } from '../access/caller.js'

/**
 * A renewal spends at most this fraction of its caller's remaining time waiting to be batched with others.
 */
const WAIT_SHARE = 1 / 10
/** A call that comes this soon after a reply has probably waited for that reply. */
const IN_A_ROW_MS = 100

/**
 * Decides how long a unary renewal may wait to be batched with others. Renewals in a row on one connection do
 * not wait, because their delays would add up.
 */
export class RenewalPatience {
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #repliedMs = new WeakMap<object, number>()

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock
  }

  waitMsMax({ connection, remainingMs }: ConnectedClient): number {
    const repliedMs = this.#repliedMs.get(Object(connection)) ?? Number.NEGATIVE_INFINITY
    return this.#clock.nowMs() - repliedMs < IN_A_ROW_MS ? 0 : remainingMs * WAIT_SHARE
  }

  onRenewed({ connection }: ConnectedClient): void {
    this.#repliedMs.set(Object(connection), this.#clock.nowMs())
  }
}
