/** The search for deadlocks below feature level 5. It looks at a waiter again for each one behind it, so a long queue exhausts it. */

import { capacityOf, isGrantable } from '../claims/grant-rule.js'
import type { PermitsMode, Refused } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { deadlockRefusal } from '../deadlocks/refusal.js'
import {
  costOfLookingAt,
  isInTheWay,
  isSameTask,
  type SearchedState,
  type WaitForEdge,
  waitsOf,
} from '../deadlocks/wait-for.js'
import type { Claim, Queue } from '../names/queues.js'

/** The searches of one log entry have a common budget. A short search is always made. */
export function check(claim: Claim, lifecycle: SearchedState): Refused | undefined {
  const { searchBudget } = lifecycle
  const { deadlockSearchMin, deadlockSearchMax } = LIMITS
  const looksMax = Math.max(deadlockSearchMin, Math.min(deadlockSearchMax, searchBudget.left))
  const search = new Search(claim, lifecycle, looksMax)
  const path = search.find()
  searchBudget.spend(search.looked)
  return path && deadlockRefusal(claim, path, lifecycle)
}

/** The steps from a claim to the task of the origin. Undefined: the claim does not wait for it. */
type Path = readonly WaitForEdge[] | undefined

/**
 * The claim is in a cycle without the origin. Such a cycle has a semaphore in it, and another holder of that may still
 * release; but the claims of this cycle will not.
 */
const OTHER_CYCLE: Path = []

class Search {
  readonly #origin: Claim
  readonly #lifecycle: SearchedState
  readonly #looksMax: number
  /** `OTHER_CYCLE` while the search is at this claim. */
  readonly #known = new Map<Claim, Path>()
  /** The number of claims and names that were looked at. */
  #looked = 0

  constructor(origin: Claim, lifecycle: SearchedState, looksMax: number) {
    this.#origin = origin
    this.#lifecycle = lifecycle
    this.#looksMax = looksMax
  }

  get looked(): number {
    return this.#looked
  }

  /** A claim with a priority may have entered before claims for which its own task waits. */
  find(): Path {
    const path = this.#firstPath(waitsOf(this.#origin), (claim) => {
      this.#looked += costOfLookingAt(claim)
      return isGrantable(claim) ? undefined : this.#pathFrom(claim, 0)
    })
    return isWhole(path) ? path : undefined
  }

  /** The path from this waiter to the task of the origin. */
  #pathFrom(waiter: Claim, depth: number): Path {
    if (this.#known.has(waiter) || depth > LIMITS.deadlockDepthMax) return this.#known.get(waiter)
    this.#known.set(waiter, OTHER_CYCLE)
    this.#looked += costOfLookingAt(waiter)
    const path = this.#firstPath(waiter.places, ({ queue }) => this.#pathInQueue(queue, waiter, depth))
    // This path may depend on claims that the search is at. From elsewhere it may be another one.
    if (path !== undefined) this.#known.delete(waiter)
    else this.#known.set(waiter, path)
    return path
  }

  #pathInQueue(queue: Queue, waiter: Claim, depth: number): Path {
    // A name without a blocker costs only a fraction of the search budget, so it must be fast.
    if (queue.granted.first === undefined && queue.waiting.first?.claim === waiter) return undefined
    const { mode } = waiter
    return mode.kind === 'permits'
      ? this.#pathThroughPermits(queue, waiter, mode, depth)
      : this.#pathThroughAny(queue, waiter, depth)
  }

  #pathThroughAny(queue: Queue, waiter: Claim, depth: number): Path {
    return this.#firstPath(this.#blockersOf(queue, waiter), (blocker) =>
      this.#pathThrough(queue, blocker, depth),
    )
  }

  /** The claims for which it waits, until the search reaches its limit. */
  *#blockersOf(queue: Queue, waiter: Claim): Generator<Claim, void> {
    for (const holder of queue.granted) {
      if (this.#isExhausted()) return
      if (isInTheWay(holder, waiter)) yield holder
    }
    for (const other of queue.waiting) {
      if (other === waiter || this.#isExhausted()) return
      // A waiter that no longer fits after a resize is refused when it is first.
      if (other.mode.kind !== 'permits' || other.mode.permits <= capacityOf(queue, other.mode)) yield other
    }
  }

  /**
   * Any holder of a semaphore that releases makes room. So it is a deadlock only if the claims before this one that
   * never leave take too many permits.
   */
  #pathThroughPermits(queue: Queue, waiter: Claim, mode: PermitsMode, depth: number): Path {
    let found: Path
    let taken = mode.permits
    for (const blocker of this.#blockersOf(queue, waiter)) {
      const path = this.#pathThrough(queue, blocker, depth)
      if (path === undefined) continue
      taken += (blocker.mode as PermitsMode).permits
      if (!isWhole(found)) found = path
    }
    return taken > capacityOf(queue, mode) ? found : undefined
  }

  /** A leftover is about to leave. */
  #pathThrough(queue: Queue, blocker: Claim, depth: number): Path {
    if (this.#lifecycle.hasEnded(blocker)) return undefined
    const step = { name: queue.name, blocker }
    if (isSameTask(blocker, this.#origin)) return [step]
    const path = this.#firstPath(waitsOf(blocker), (next) =>
      this.#isExhausted() ? undefined : this.#pathFrom(next, depth + 1),
    )
    return isWhole(path) ? [step, ...path] : path
  }

  /** The first path that leads to the task of the origin; otherwise `OTHER_CYCLE` if there is one. */
  #firstPath<T>(items: Iterable<T>, look: (item: T) => Path): Path {
    let found: Path
    for (const item of items) {
      if (this.#looked > this.#looksMax) return found
      const path = look(item)
      if (isWhole(path)) return path
      found ??= path
    }
    return found
  }

  /** Call this before each look at a claim. */
  #isExhausted(): boolean {
    return ++this.#looked > this.#looksMax
  }
}

function isWhole(path: Path): path is readonly WaitForEdge[] {
  return path !== undefined && path.length > 0
}
