/**
 * The search for deadlocks below feature level 5. It revisits each waiter for every waiter behind it, so a
 * long queue exhausts its budget.
 */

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

/**
 * Returns `DEADLOCK` if the claim closes a cycle. The searches of an entry share one budget, but a short
 * search is always allowed.
 */
export function check(claim: Claim, lifecycle: SearchedState): Refused | undefined {
  const { searchBudget } = lifecycle
  const { deadlockSearchMin, deadlockSearchMax } = LIMITS
  const looksMax = Math.max(deadlockSearchMin, Math.min(deadlockSearchMax, searchBudget.left))
  const search = new Search(claim, lifecycle, looksMax)
  const path = search.find()
  searchBudget.spend(search.looked)
  return path && deadlockRefusal(claim, path, lifecycle)
}

/** The steps from a claim to the origin's task, or undefined if the claim does not wait for that task. */
type Path = readonly WaitForEdge[] | undefined

/**
 * The path of a claim that is stuck in a cycle that does not include the origin. Such a cycle passes through
 * a semaphore, and its claims count as never releasing.
 */
const OTHER_CYCLE: Path = []

class Search {
  readonly #origin: Claim
  readonly #lifecycle: SearchedState
  readonly #looksMax: number
  /** The results so far. A claim that is still being visited has `OTHER_CYCLE`. */
  readonly #known = new Map<Claim, Path>()
  #looked = 0

  constructor(origin: Claim, lifecycle: SearchedState, looksMax: number) {
    this.#origin = origin
    this.#lifecycle = lifecycle
    this.#looksMax = looksMax
  }

  get looked(): number {
    return this.#looked
  }

  /**
   * Searches from every waiter of the origin's task, because a high-priority origin may have overtaken claims
   * that its own task waits for.
   */
  find(): Path {
    const path = this.#firstPath(waitsOf(this.#origin), (claim) => {
      this.#looked += costOfLookingAt(claim)
      return isGrantable(claim) ? undefined : this.#pathFrom(claim, 0)
    })
    return isWhole(path) ? path : undefined
  }

  #pathFrom(waiter: Claim, depth: number): Path {
    if (this.#known.has(waiter) || depth > LIMITS.deadlockDepthMax) return this.#known.get(waiter)
    this.#known.set(waiter, OTHER_CYCLE)
    this.#looked += costOfLookingAt(waiter)
    const path = this.#firstPath(waiter.places, ({ queue }) => this.#pathInQueue(queue, waiter, depth))
    // A found path is not cached, because it may depend on which claims are still being visited.
    if (path !== undefined) this.#known.delete(waiter)
    else this.#known.set(waiter, path)
    return path
  }

  #pathInQueue(queue: Queue, waiter: Claim, depth: number): Path {
    // A name with nobody ahead of the waiter costs little of the budget, so it must also take little time.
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

  *#blockersOf(queue: Queue, waiter: Claim): Generator<Claim, void> {
    for (const holder of queue.granted) {
      if (this.#isExhausted()) return
      if (isInTheWay(holder, waiter)) yield holder
    }
    for (const other of queue.waiting) {
      if (other === waiter || this.#isExhausted()) return
      // Skip a waiter that no longer fits after a resize, because it will be refused.
      if (other.mode.kind !== 'permits' || other.mode.permits <= capacityOf(queue, other.mode)) yield other
    }
  }

  /**
   * Any holder of a semaphore can make room by releasing, so there is a deadlock only if the stuck claims
   * ahead of the waiter leave too few permits for it.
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

  /** Returns the path that leads on through a blocker. A leftover has none, because it is about to leave. */
  #pathThrough(queue: Queue, blocker: Claim, depth: number): Path {
    if (this.#lifecycle.hasEnded(blocker)) return undefined
    const step = { name: queue.name, blocker }
    if (isSameTask(blocker, this.#origin)) return [step]
    const path = this.#firstPath(waitsOf(blocker), (next) =>
      this.#isExhausted() ? undefined : this.#pathFrom(next, depth + 1),
    )
    return isWhole(path) ? [step, ...path] : path
  }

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

  /** Counts one look, and returns true once the limit is exceeded. */
  #isExhausted(): boolean {
    return ++this.#looked > this.#looksMax
  }
}

function isWhole(path: Path): path is readonly WaitForEdge[] {
  return path !== undefined && path.length > 0
}
