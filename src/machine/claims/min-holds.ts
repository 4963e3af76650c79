import type { ClaimId } from '../commands/command.js'
import { type Deadline, Deadlines } from '../deadlines.js'
import type { Claim } from '../names/queues.js'

/**
 * When the minimum holds of the held claims end. No result depends on this. The leader logs the time before those ends as it does before
 * deadlines, because a new leader continues from the last time in the log, and a release would then leave too long a cooldown.
 */
export class MinHolds {
  readonly #ends = new Deadlines()
  readonly #byClaim = new Map<ClaimId, Deadline>()

  add({ id, since, options }: Claim): void {
    if (options.minHoldMs > 0)
      this.#byClaim.set(id, this.#ends.add('cooldown', id, since + options.minHoldMs))
  }

  remove(id: ClaimId): void {
    const end = this.#byClaim.get(id)
    if (end === undefined) return
    this.#byClaim.delete(id)
    this.#ends.remove(end)
  }

  /** The result is infinite if none ends later. `at` must not decrease from one call to the next. */
  nextEndAfter(at: number): number {
    while (this.#ends.isDue(at)) this.remove(this.#ends.first()!.id)
    return this.#ends.first()?.at ?? Number.POSITIVE_INFINITY
  }
}
