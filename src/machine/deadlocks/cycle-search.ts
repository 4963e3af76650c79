import type { Budget } from '../backlog/budget.js'
import { LIMITS } from '../commands/limits.js'
import { type Claim, isBefore, type Queue, type QueuePlace, type Task } from '../names/queues.js'
import { stuckPlaces } from './stuck-places.js'
import {
  areReaders,
  isInTheWay,
  isSameTask,
  isTooLarge,
  type SearchedState,
  taskOf,
  type WaitForEdge,
  waitsOf,
} from './wait-for.js'

export interface CycleEdge extends WaitForEdge {
  readonly waiter: Claim
  readonly previous: CycleEdge | undefined
  readonly hasPassedSemaphore: boolean
}

export interface CycleQuery {
  readonly origin: Claim
  /**
   * With `waiter`, the cycle leads from the origin to any claim of its task. With `blocker`, it leads from
   * any waiter of that task to the origin, which has overtaken other waiters.
   */
  readonly role: 'waiter' | 'blocker'
  readonly state: SearchedState
  readonly looks: Budget
}

/** Returns the edges of a cycle through the origin, or undefined if there is none or the budget runs out. */
export function findCycle(query: CycleQuery): CycleEdge[] | undefined {
  const search = new CycleSearch(query)
  let edge = search.run()
  // Any holder of a semaphore can make room, so a cycle through one is a deadlock only if all waiters in the
  // cycle are stuck.
  if (edge?.hasPassedSemaphore)
    edge = new CycleSearch(
      query,
      stuckPlaces(search.waiters.keys(), query.origin, query.state, query.looks),
    ).run()
  if (edge === undefined) return undefined
  const cycle: CycleEdge[] = []
  for (; edge !== undefined; edge = edge.previous) cycle.push(edge)
  return cycle.reverse()
}

/**
 * How far the search has got in one queue. Readers wait for fewer claims than other waiters do, so they have
 * their own cursor.
 */
interface QueueVisit {
  hasSeenHolders: boolean
  readers: QueuePlace | undefined
  others: QueuePlace | undefined
}

/** A breadth-first search of the wait-for graph. When it returns to a queue, it resumes where it stopped. */
class CycleSearch {
  /** The waiters that were reached, each with the edge that led to it. */
  readonly waiters = new Map<Claim, CycleEdge | undefined>()
  readonly #query: CycleQuery
  readonly #stuck: ReadonlySet<QueuePlace> | undefined
  readonly #tasks = new Set<Task | Claim>()
  readonly #visits = new Map<Queue, QueueVisit>()
  #closing: CycleEdge | undefined

  /** If `stuck` is given, the search follows only the waits at those places. */
  constructor(query: CycleQuery, stuck?: ReadonlySet<QueuePlace>) {
    this.#query = query
    this.#stuck = stuck
  }

  run(): CycleEdge | undefined {
    const { origin, role } = this.#query
    this.#tasks.add(taskOf(origin))
    this.#reach(role === 'waiter' ? [origin] : waitsOf(origin), undefined)
    for (const waiter of this.waiters.keys())
      for (const place of waiter.places) {
        if (!this.#look()) return this.#closing
        if (this.#stuck?.has(place) ?? true) this.#visit(place)
      }
    return this.#closing
  }

  /**
   * Charges the budget for looking at a claim. Returns false if the budget is spent, or a cycle is certain.
   */
  #look(cost = 1): boolean {
    const { looks } = this.#query
    looks.spend(cost)
    const isCertain =
      this.#closing !== undefined && (this.#stuck !== undefined || !this.#closing.hasPassedSemaphore)
    return !isCertain && !looks.isSpent
  }

  #visit(place: QueuePlace): void {
    const { queue } = place
    if (queue.granted.first === undefined && place.previous === undefined) return
    const { first } = queue.waiting
    const visit = this.#visits.get(queue) ?? { hasSeenHolders: false, readers: first, others: first }
    this.#visits.set(queue, visit)
    this.#visitHolders(place, visit)
    if (place.claim.mode.kind === 'shared') this.#visitBeforeReader(place, visit)
    else this.#visitBefore(place, visit)
  }

  #visitHolders({ queue, claim }: QueuePlace, visit: QueueVisit): void {
    let holder = queue.granted.first
    if (visit.hasSeenHolders || holder === undefined || areReaders(holder.claim, claim)) return
    visit.hasSeenHolders = claim.options.upgradeToken === 0
    for (; holder !== undefined && this.#look(LIMITS.passingLooks); holder = holder.next) {
      const waits = (holder.claim.taskPlace?.task.waiting.size ?? 0) > 0
      if (waits && isInTheWay(holder.claim, claim)) this.#follow(claim, holder)
    }
  }

  #visitBefore({ claim }: QueuePlace, visit: QueueVisit): void {
    for (; this.#comesBefore(visit.others, claim); visit.others = visit.others.next)
      if (this.#leadsElsewhere(visit.others.claim)) this.#follow(claim, visit.others)
  }

  /**
   * Visits the waiters ahead of a reader. Of those that wait only in this queue, it follows just the last
   * writer, which waits for everything ahead of it.
   */
  #visitBeforeReader({ claim }: QueuePlace, visit: QueueVisit): void {
    let writer: QueuePlace | undefined
    for (; this.#comesBefore(visit.readers, claim); visit.readers = visit.readers.next) {
      const other = visit.readers.claim
      if (this.#leadsElsewhere(other)) this.#follow(claim, visit.readers)
      else if (other.mode.kind !== 'shared' && !this.#hasEnded(other)) writer = visit.readers
    }
    if (writer !== undefined) this.#follow(claim, writer)
  }

  #comesBefore(place: QueuePlace | undefined, claim: Claim): place is QueuePlace {
    return place !== undefined && isBefore(place.claim, claim) && this.#look(LIMITS.passingLooks)
  }

  /**
   * True if the waiter is the origin, or may lead into another queue. Other waiters need not be followed,
   * because the claims that they wait for are visited anyway.
   */
  #leadsElsewhere(waiter: Claim): boolean {
    return (
      waiter.places.length > 1 ||
      (waiter.taskPlace?.task.waiting.size ?? 1) > 1 ||
      waiter === this.#query.origin
    )
  }

  #hasEnded(claim: Claim): boolean {
    const { state } = this.#query
    return state.mayHaveLeftovers && state.hasEnded(claim)
  }

  #follow(waiter: Claim, place: QueuePlace): void {
    const blocker = place.claim
    if (!this.#look() || this.#hasEnded(blocker) || (blocker.token === undefined && isTooLarge(place))) return
    const previous = this.waiters.get(waiter)
    const hasPassedSemaphore = waiter.mode.kind === 'permits' || previous?.hasPassedSemaphore === true
    const edge = { name: place.queue.name, waiter, blocker, previous, hasPassedSemaphore }
    if (this.#closes(edge)) this.#closing = edge
    // A reader waits only until the reader ahead of it is granted, not until that one releases.
    else if (areReaders(waiter, blocker)) this.#reach([blocker], edge)
    else if (!this.#tasks.has(taskOf(blocker))) {
      this.#tasks.add(taskOf(blocker))
      this.#reach(waitsOf(blocker), edge)
    }
  }

  #closes({ waiter, blocker }: CycleEdge): boolean {
    const { origin, role } = this.#query
    if (areReaders(waiter, blocker)) return role === 'waiter' && blocker === origin
    return role === 'waiter' ? isSameTask(blocker, origin) : blocker === origin
  }

  #reach(waiters: Iterable<Claim>, edge: CycleEdge | undefined): void {
    for (const waiter of waiters) {
      if (!this.#look()) return
      if (!this.waiters.has(waiter)) this.waiters.set(waiter, edge)
    }
  }
}
