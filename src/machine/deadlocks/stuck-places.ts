import type { Budget } from '../backlog/budget.js'
import { capacityOf } from '../claims/grant-rule.js'
import { LIMITS } from '../commands/limits.js'
import type { Claim, Queue, QueuePlace, Task } from '../names/queues.js'
import { isInTheWay, isSameTask, isTooLarge, type SearchedState, taskOf } from './wait-for.js'

/**
 * Returns the places at which these waiters are stuck until the task of `origin` releases something. It
 * starts with all their places, and removes those that will get their turn, until nothing changes. The result
 * is meaningless if the budget runs out.
 */
export function stuckPlaces(
  waiters: Iterable<Claim>,
  origin: Claim,
  state: SearchedState,
  looks: Budget,
): ReadonlySet<QueuePlace> {
  const stuck = new Set<QueuePlace>()
  const countByTask = new Map<Task | Claim, number>()
  const queues = new Set<Queue>()
  const count = (claim: Claim, more: number): void => {
    countByTask.set(taskOf(claim), (countByTask.get(taskOf(claim)) ?? 0) + more)
  }
  const hasEnded = (claim: Claim): boolean => state.mayHaveLeftovers && state.hasEnded(claim)
  const stays = (claim: Claim): boolean =>
    isSameTask(claim, origin) || (countByTask.get(taskOf(claim)) ?? 0) > 0

  const strikeOutIn = (queue: Queue): void => {
    looks.spend(1 + queue.granted.count * LIMITS.passingLooks)
    if (looks.isSpent) return
    const holders = new LastingHolders(queue)
    for (const holder of queue.granted) if (stays(holder) && !hasEnded(holder)) holders.add(holder)
    for (let place = queue.waiting.first; place !== undefined && !looks.isSpent; place = place.next) {
      const { claim } = place
      looks.spend(claim.places.length * LIMITS.passingLooks)
      const leaves = hasEnded(claim) || isTooLarge(place)
      if (!leaves && holders.block(claim)) return
      if (stuck.delete(place)) count(claim, -1)
      if (leaves || !stays(claim)) continue
      if (claim.places.some((other) => stuck.has(other))) return
      holders.add(claim)
    }
  }

  if (looks.isSpent) return stuck
  for (const waiter of waiters) {
    count(waiter, waiter.places.length)
    for (const place of waiter.places) {
      stuck.add(place)
      queues.add(place.queue)
    }
  }
  // Start with the queues that were found last, because they depend on the fewest others.
  const order = [...queues].reverse()
  for (let before = 0; before !== stuck.size;) {
    before = stuck.size
    for (const queue of order) strikeOutIn(queue)
  }
  return stuck
}

/**
 * The claims that hold a name, or will get it, and that will not release it. They are compatible with each
 * other.
 */
class LastingHolders {
  readonly #queue: Queue
  /**
   * The last two holders. They suffice to decide whether a waiter is blocked, because an upgrade ignores only
   * its own shared claim.
   */
  readonly #lastTwo: Claim[] = []
  #permits = 0

  constructor(queue: Queue) {
    this.#queue = queue
  }

  add(claim: Claim): void {
    if (claim.mode.kind === 'permits') this.#permits += claim.mode.permits
    else if (this.#lastTwo.push(claim) > 2) this.#lastTwo.shift()
  }

  block(waiter: Claim): boolean {
    const { mode } = waiter
    if (mode.kind === 'permits') return this.#permits + mode.permits > capacityOf(this.#queue, mode)
    return this.#lastTwo.some((holder) => isInTheWay(holder, waiter))
  }
}
