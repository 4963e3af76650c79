import { FairScheduler, type Scheduled } from '../collections/fair-scheduler.js'
import { type Linked, LinkedList } from '../collections/linked-list.js'

/** What the queue needs of a `Clock`. */
interface TurnClock {
  nowMs(): number
  after(delayMs: number, action: () => void): unknown
  soon(action: () => void): void
}

/** Does a small part of some work: well below a millisecond, unless it can't be divided. Returns whether more is left. */
export type WorkStep = () => boolean

export interface QueuedWork {
  /** Its step is not called again, and the queue no longer refers to it. Has no effect when the work is done. */
  cancel(): void
}

/** An owner of work that shares its time with the other connections of its user. All other owners count as one further user. */
export class UserConnection {
  /** Equal for the connections of one user. It may change. */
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
  /** Undefined while its step is running. */
  scheduled: Scheduled<OwnerWork> | undefined
}

export const TURN_BUDGET_MS = 4
/**
 * A step that settles a promise causes work which runs later in the same turn and is not measured: some 40 µs for a
 * reply.
 */
const STEPS_PER_TURN_MAX = 256
const MS_PER_STEP = TURN_BUDGET_MS / STEPS_PER_TURN_MAX

/**
 * Runs work without blocking the event loop for long, however much there is. Each turn does a few milliseconds of it, one step
 * of an owner at a time, in the order of a `FairScheduler`. So an owner or a user with much work does not delay one with little.
 * Between two turns the event loop reads its sockets, so Raft messages and renewals wait for at most one budget of each queue.
 */
export class WorkQueue {
  readonly #clock: TurnClock
  readonly #budgetMs: number
  readonly #byOwner = new Map<unknown, OwnerWork>()
  readonly #order = new FairScheduler<OwnerWork>()
  #isScheduled = false
  #isPaused = false

  /** Each turn does at least one step, even if `budgetMs` is 0. */
  constructor(clock: TurnClock, budgetMs = TURN_BUDGET_MS) {
    this.#clock = clock
    this.#budgetMs = budgetMs
  }

  /**
   * Calls `step` repeatedly until it returns false, beginning in this turn or a later one. Work that the same owner
   * added before comes first.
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

  /** Calls `action` for each item in order, one item per step. */
  addEach<Item>(owner: unknown, items: Iterable<Item>, action: (item: Item) => void): void {
    const iterator = items[Symbol.iterator]()
    this.add(owner, () => {
      const { done, value } = iterator.next()
      if (done) return false
      action(value)
      return true
    })
  }

  /** A paused queue takes work, but does none. */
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
