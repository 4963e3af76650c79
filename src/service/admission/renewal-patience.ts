import type { Clock } from '../../platform/clock.js'
import type { ConnectedClient } from '../access/caller.js'

/** A renewal spends at most this part of its caller's time on waiting for others. */
const WAIT_SHARE = 1 / 10
/** A call that comes this soon after a reply has probably waited for that reply. */
const IN_A_ROW_MS = 100

/** How long a renewal that is a call may wait. A program may renew many sessions one after the other, and their waits would add up. */
export class RenewalPatience {
  readonly #clock: Pick<Clock, 'nowMs'>
  /** When a renewal was last answered on each connection. */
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
