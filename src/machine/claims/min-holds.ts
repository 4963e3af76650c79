import type { ClaimId } from '../commands/command.js'
import { type Deadline, Deadlines } from '../deadlines.js'
import type { Claim } from '../names/queues.js'

/**
 * Tracks when the minimum holds of held claims end, so that the leader can log the time more often near these
 * ends. Otherwise a new leader would resume from an older cluster time, and a release would leave too long a
 * cooldown. No reply depends on this class.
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

  /** Returns the first end after `at`, or infinity. `at` must not decrease from one call to the next. */
  nextEndAfter(at: number): number {
    while (this.#ends.isDue(at)) this.remove(this.#ends.first()!.id)
    return this.#ends.first()?.at ?? Number.POSITIVE_INFINITY
  }
}
