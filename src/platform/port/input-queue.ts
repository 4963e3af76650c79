import { FairScheduler } from '../../collections/fair-scheduler.js'
import { budgetShare } from '../long-turns.js'
import { TURN_BUDGET_MS } from '../work-queue.js'

/**
 * `new`: a cheap first step of a connection that had nothing waiting. `backlog`: all other data. `end`: a client has closed its connection,
 * which takes up to a millisecond to free, and may have closed thousands.
 */
export type InputLane = 'new' | 'backlog' | 'end'

/** Calls `step` after the earlier steps of its user in this lane, unless the connection is being closed by then. */
export type ScheduleInput = (lane: InputLane, step: () => void) => void

/**
 * Decides when the data that sockets have read is handled. New data comes first, so a renewal on an open stream does not wait for
 * the headers or the large messages of other connections. Each lane has a budget in each turn of the event loop, so none can starve another.
 * Within a lane, a `FairScheduler` divides the time among users.
 *
 * Unlike a `WorkQueue`, it starts right after a read, and waits for the events of each step: HTTP/2 and gRPC do much of their work in those.
 */
export class InputQueue {
  readonly #nowMs: () => number
  readonly #lanes = {
    new: { steps: new FairScheduler<() => void>(), leftMs: TURN_BUDGET_MS },
    backlog: { steps: new FairScheduler<() => void>(), leftMs: TURN_BUDGET_MS },
    end: { steps: new FairScheduler<() => void>(), leftMs: TURN_BUDGET_MS },
  }
  readonly #inOrder = [this.#lanes.new, this.#lanes.backlog, this.#lanes.end]
  #spentMs = 0
  #isRunning = false
  #isRefillDue = false

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** By all steps so far. */
  get spentMs(): number {
    return this.#spentMs
  }

  add(user: string, lane: InputLane, step: () => void): void {
    this.#lanes[lane].steps.add(user, step)
    if (!this.#isRunning) process.nextTick(this.#runNext)
    this.#isRunning = true
  }

  readonly #runNext = (): void => {
    const lane = this.#inOrder.find(({ steps, leftMs }) => !steps.isEmpty && leftMs > 0)
    this.#isRunning = lane !== undefined
    if (lane === undefined) return
    if (!this.#isRefillDue) setImmediate(this.#refill)
    this.#isRefillDue = true
    const beganMs = this.#nowMs()
    lane.steps.take()!()
    afterEvents(() => {
      const tookMs = this.#nowMs() - beganMs
      lane.steps.charge(tookMs)
      lane.leftMs -= tookMs / budgetShare()
      this.#spentMs += tookMs
      this.#runNext()
    })
  }

  readonly #refill = (): void => {
    this.#isRefillDue = false
    for (const lane of this.#inOrder) lane.leftMs = TURN_BUDGET_MS
    this.#runNext()
  }
}

/** Microtasks begin when no tick is left, and the next tick runs when no microtask is left. */
function afterEvents(action: () => void): void {
  queueMicrotask(() => process.nextTick(action))
}
