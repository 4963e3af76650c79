/**
 * Finds deadlocks, as cycles in the wait-for graph. A waiting claim waits for the holders of its names and for the
 * waiters before it. A holder with an owner waits for everything that this owner waits for. A holder without an owner
 * is a task of its own that waits for nothing, so independent tasks of one session never cause a false alarm.
 */

import type { AccessControl } from '../access/access-control.js'
import type { Budget } from '../backlog/budget.js'
import { claimsAt } from '../backlog/tasks.js'
import type { PermitsMode, Refused } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { quoted, refuse } from '../commands/refusals.js'
import type { Claim, Queue } from '../names/queues.js'
import type { Sessions } from '../sessions/sessions.js'
import { capacityOf, isGrantable } from './grant-rule.js'

/** What the search needs of `ClaimLifecycle`. */
interface SearchedState {
  readonly access: AccessControl
  readonly sessions: Sessions
  readonly searchBudget: Budget
  hasEnded(claim: Claim): boolean
}

/** The length of the message is limited because it is stored as the reply of the request. */
const STEPS_NAMED = 4

/** `DEADLOCK`, with the cycle in the message, if this claim, which is not granted yet, closes one. */
export function findDeadlock(claim: Claim, lifecycle: SearchedState): Refused | undefined {
  const { sessions } = lifecycle
  const task = claim.taskPlace?.task
  const isAlone = task === undefined || task.held.size + task.waiting.size === 1
  // No cycle is possible if nobody waits for this claim (it is last in its queues, and its task has no other claims),
  // or if it waits for nobody (it is last, and can be granted).
  if (claim.places.every(({ next }) => next === undefined) && (isAlone || isGrantable(claim)))
    return undefined
  const path = find(claim, lifecycle)
  if (path === undefined) return undefined
  const { principal } = sessions.get(claim.session)!
  const { rules } = lifecycle.access
  const isShown = (name: string): boolean => rules.authorize(principal, 'read', name).isAllowed
  const steps = path.slice(0, STEPS_NAMED).map((step) => {
    if (isShown(step.name)) return stepText(step, claim)
    return claim.names.includes(step.name) ? quoted(step.name) : 'a name that it may not see'
  })
  if (path.length > STEPS_NAMED) steps.push(`${path.length - STEPS_NAMED} more`)
  const { name, blocker } = path.at(-1)!
  // The last claim of a cycle is of the same owner as the first.
  const released = isShown(name) ? quoted(name) : 'what this owner holds'
  const remedy = blocker.token === undefined ? 'Wait for one claim at a time' : `Release ${released} first`
  // `join` copies its parts. A template would refer to them, and a part of a name keeps the whole name in memory.
  const message = [`this claim would wait for ${steps.join(', which waits for ')}`, remedy].join('. ')
  return refuse('DEADLOCK', message)
}

/** The searches of one log entry have a common budget. A short search is always made. */
function find(claim: Claim, lifecycle: SearchedState): Path {
  const { searchBudget } = lifecycle
  const { deadlockSearchMin, deadlockSearchMax } = LIMITS
  const looksMax = Math.max(deadlockSearchMin, Math.min(deadlockSearchMax, searchBudget.left))
  const search = new Search(claim, lifecycle, looksMax)
  const path = search.find()
  searchBudget.spend(search.looked)
  return path
}

interface WaitForEdge {
  readonly name: string
  readonly blocker: Claim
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
    const path = this.#firstPath(this.#waitsOf(this.#origin), (claim) => {
      this.#looked += looksAt(claim)
      return isGrantable(claim) ? undefined : this.#pathFrom(claim, 0)
    })
    return isWhole(path) ? path : undefined
  }

  /** The path from this waiter to the task of the origin. */
  #pathFrom(waiter: Claim, depth: number): Path {
    if (this.#known.has(waiter) || depth > LIMITS.deadlockDepthMax) return this.#known.get(waiter)
    this.#known.set(waiter, OTHER_CYCLE)
    this.#looked += looksAt(waiter)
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
    const path = this.#firstPath(this.#waitsOf(blocker), (next) =>
      this.#isExhausted() ? undefined : this.#pathFrom(next, depth + 1),
    )
    return isWhole(path) ? [step, ...path] : path
  }

  /**
   * A waiter will be granted some time, and then its owner must get everything else that it waits for before it
   * releases.
   */
  #waitsOf(blocker: Claim): Iterable<Claim> {
    if (blocker.taskPlace !== undefined) return claimsAt(blocker.taskPlace.task.waiting)
    return blocker.token === undefined ? [blocker] : []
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

  /** To be called before looking at a claim. */
  #isExhausted(): boolean {
    return ++this.#looked > this.#looksMax
  }
}

/** The cost of looking at all its names, in claims. */
export function looksAt({ names }: Claim): number {
  return Math.ceil(names.length / LIMITS.namesPerLook)
}

function isWhole(path: Path): path is readonly WaitForEdge[] {
  return path !== undefined && path.length > 0
}

/**
 * Readers do not wait for holders that are readers, and an upgrade does not wait for the claim that it replaces. But a
 * reader never overtakes another that waits, because that may wait for another name.
 */
function isInTheWay(holder: Claim, waiter: Claim): boolean {
  if (waiter.mode.kind === 'shared' && holder.mode.kind === 'shared') return false
  return holder.token !== waiter.options.upgradeToken
}

function isSameTask(a: Claim, b: Claim): boolean {
  return a === b || (a.taskPlace !== undefined && a.taskPlace.task === b.taskPlace?.task)
}

function stepText({ name, blocker }: WaitForEdge, origin: Claim): string {
  const relation = blocker.token === undefined ? 'behind' : 'held by'
  return `${quoted(name)}, ${relation} ${whose(blocker, origin)}`
}

function whose(claim: Claim, origin: Claim): string {
  if (claim === origin) return 'this claim'
  if (isSameTask(claim, origin)) return 'the owner of this claim'
  const { session, options } = claim
  return options.owner === '' ? `session ${session}` : `${quoted(options.owner)} of session ${session}`
}
