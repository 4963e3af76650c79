import { Fifo } from './fifo.js'

/** What the queue needs of a `Clock`. */
interface TurnClock {
  nowMs(): number
  after(delayMs: number, action: () => void): unknown
  soon(action: () => void): void
}

/** Does a small part of some work: well below a millisecond, unless it can't be divided. Returns whether more is left. */
export type WorkStep = () => boolean

/** The work of one owner, oldest first. */
interface OwnerWork {
  readonly owner: unknown
  readonly steps: Fifo<WorkStep>
}

export const TURN_BUDGET_MS = 4
/**
 * A step that settles a promise causes work which runs later in the same turn and is not measured: some 40 µs for a
 * reply.
 */
export const STEPS_PER_TURN_MAX = 256

/**
 * Runs work without blocking the event loop for long, however much there is. Each turn does a few milliseconds of it,
 * one step of each owner in turn, so an owner with much work does not delay one with little. Between two turns the
 * event loop reads its sockets, so Raft messages and renewals wait for one such budget at most.
 */
export class WorkQueue {
  readonly #clock: TurnClock
  readonly #budgetMs: number
  readonly #byOwner = new Map<unknown, OwnerWork>()
  /** The owner that was served longest ago comes first. */
  readonly #order = new Fifo<OwnerWork>()
  #isScheduled = false
  #isBehind = false
  #steps = 0

  /** Each turn does at least one step, even if `budgetMs` is 0. */
  constructor(clock: TurnClock, budgetMs = TURN_BUDGET_MS) {
    this.#clock = clock
    this.#budgetMs = budgetMs
  }

  /** Whether the last turn left work for the next one. */
  get isBehind(): boolean {
    return this.#isBehind
  }

  /**
   * Calls `step` repeatedly until it returns false, beginning in this turn or a later one. Work that the same owner
   * added before comes first.
   */
  add(owner: unknown, step: WorkStep): void {
    let work = this.#byOwner.get(owner)
    if (work === undefined) {
      work = { owner, steps: new Fifo() }
      this.#byOwner.set(owner, work)
      this.#order.push(work)
    }
    work.steps.push(step)
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#clock.soon(this.#run)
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

  /** Calls `action` as one step, and settles as it does. */
  run<T>(owner: unknown, action: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) =>
      this.add(owner, () => {
        try {
          resolve(action())
        } catch (error) {
          reject(error)
        }
        return false
      }),
    )
  }

  /** Makes the current step count as `steps` more, because of the work that it causes later in this turn. */
  spend(steps: number): void {
    this.#steps += steps
  }

  /** If a step throws, it is dropped and the others still run. */
  readonly #run = (): void => {
    const endMs = this.#clock.nowMs() + this.#budgetMs
    this.#steps = 0
    try {
      do this.#runStep()
      while (this.#byOwner.size > 0 && ++this.#steps < STEPS_PER_TURN_MAX && this.#clock.nowMs() < endMs)
    } finally {
      this.#isBehind = this.#byOwner.size > 0
      this.#isScheduled = this.#isBehind
      if (this.#isScheduled) this.#clock.after(0, this.#run)
    }
  }

  #runStep(): void {
    const work = this.#order.shift()!
    const step = work.steps.first!
    let hasMore = false
    try {
      hasMore = step()
    } finally {
      if (!hasMore) work.steps.shift()
      if (work.steps.first === undefined) this.#byOwner.delete(work.owner)
      else this.#order.push(work)
    }
  }
}
