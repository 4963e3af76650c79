import { FairScheduler, type Scheduled } from '../collections/fair-scheduler.js'
import { type Linked, LinkedList } from '../collections/linked-list.js'

interface TurnClock {
  nowMs(): number
  after(delayMs: number, action: () => void): unknown
  soon(action: () => void): void
}

/** Does one small piece of work, ideally well under a millisecond. Returns true if more remains. */
export type WorkStep = () => boolean

export interface QueuedWork {
  /** Removes the work from the queue. Has no effect if the work is done. */
  cancel(): void
}

/**
 * A connection as an owner of queued work. The connections of one user share one fair share of the time.
 * Owners of any other type together count as one user.
 */
export class UserConnection {
  /** Identifies the user. It may change while the connection is open. */
  user: string

  constructor(user: string) {
    this.user = user
  }
}

interface StepEntry extends QueuedWork, Linked<StepEntry> {
  readonly step: WorkStep
}

/** The work of one owner, oldest first. */
interface OwnerWork {
  readonly owner: unknown
  readonly steps: LinkedList<StepEntry>
  /** The owner's place in the scheduler, or undefined while one of its steps runs. */
  scheduled: Scheduled<OwnerWork> | undefined
}

export const TURN_BUDGET_MS = 4
/**
 * The most steps per turn of the event loop. The time budget alone would miss the promise callbacks that
 * steps trigger (about 40 µs per reply).
 */
const STEPS_PER_TURN_MAX = 256
const MS_PER_STEP = TURN_BUDGET_MS / STEPS_PER_TURN_MAX

/**
 * Runs work in slices of a few milliseconds per turn of the event loop. A `FairScheduler` picks the owner of
 * each step, so a busy owner or user does not delay the others. Sockets are read between turns, so Raft
 * messages and renewals wait for at most one slice per queue.
 */
export class WorkQueue {
  readonly #clock: TurnClock
  readonly #budgetMs: number
  readonly #byOwner = new Map<unknown, OwnerWork>()
  readonly #order = new FairScheduler<OwnerWork>()
  #isScheduled = false
  #isPaused = false

  /** Each turn of the event loop runs at least one step, even if `budgetMs` is 0. */
  constructor(clock: TurnClock, budgetMs = TURN_BUDGET_MS) {
    this.#clock = clock
    this.#budgetMs = budgetMs
  }

  /**
   * Calls `step` repeatedly until it returns false. An owner's work runs in the order in which it was added.
   */
  add(owner: unknown, step: WorkStep): QueuedWork {
    const work = this.#byOwner.get(owner) ?? this.#addOwner(owner)
    const entry: StepEntry = {
      step,
      previous: undefined,
      next: undefined,
      cancel: () => this.#remove(work, entry),
    }
    work.steps.append(entry)
    this.#schedule()
    return entry
  }

  addEach<Item>(owner: unknown, items: Iterable<Item>, action: (item: Item) => void): void {
    const iterator = items[Symbol.iterator]()
    this.add(owner, () => {
      const { done, value } = iterator.next()
      if (done) return false
      action(value)
      return true
    })
  }

  /** A paused queue accepts work, but does not run it. */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused
    this.#schedule()
  }

  #schedule(): void {
    if (this.#isScheduled || this.#isPaused) return
    this.#isScheduled = true
    this.#clock.soon(this.#run)
  }

  #addOwner(owner: unknown): OwnerWork {
    const work: OwnerWork = { owner, steps: new LinkedList(), scheduled: undefined }
    this.#byOwner.set(owner, work)
    this.#enqueue(work)
    return work
  }

  #enqueue(work: OwnerWork): void {
    const user = work.owner instanceof UserConnection ? work.owner.user : ''
    work.scheduled = this.#order.add(user, work)
  }

  #remove(work: OwnerWork, entry: StepEntry): void {
    if (!work.steps.has(entry)) return
    work.steps.remove(entry)
    if (work.steps.size > 0 || work.scheduled === undefined) return
    this.#order.remove(work.scheduled)
    this.#byOwner.delete(work.owner)
  }

  /** If a step throws, it is dropped and the others still run. */
  readonly #run = (): void => {
    this.#isScheduled = !this.#isPaused
    if (this.#isPaused) return
    let nowMs = this.#clock.nowMs()
    const endMs = nowMs + this.#budgetMs
    let steps = 0
    try {
      for (let work = this.#order.take(); work !== undefined; work = this.#order.take()) {
        const beganMs = nowMs
        this.#runStep(work)
        nowMs = this.#clock.nowMs()
        this.#order.charge(Math.max(nowMs - beganMs, MS_PER_STEP))
        if (++steps >= STEPS_PER_TURN_MAX || nowMs >= endMs) break
      }
    } finally {
      this.#isScheduled = this.#byOwner.size > 0
      if (this.#isScheduled) this.#clock.after(0, this.#run)
    }
  }

  #runStep(work: OwnerWork): void {
    work.scheduled = undefined
    const entry = work.steps.oldest!
    let hasMore = false
    try {
      hasMore = entry.step()
    } finally {
      if (!hasMore) this.#remove(work, entry)
      if (work.steps.size === 0) this.#byOwner.delete(work.owner)
      else this.#enqueue(work)
    }
  }
}
