import timers from 'node:timers'
import type { Timer } from '../../platform/clock.js'

interface Planned {
  readonly atMs: number
  /** Breaks ties between events for the same moment. */
  readonly order: number
  action: (() => void) | undefined
}

/** Captured at load time, because tests may fake the timers. */
const { setImmediate } = timers

/** The number of immediates that `runWhile` queues at once. */
const BATCH = 64

/**
 * Holds the true time of a simulation, and all planned events. Processes see only their own clocks, which
 * drift.
 */
export class SimulatedWorld {
  #nowMs = 0
  #order = 0
  readonly #heap: Planned[] = []
  #events = 0

  constructor(readonly onPlanned?: () => void) {}

  get nowMs(): number {
    return this.#nowMs
  }

  /** The time until the next event, or infinity if there is none. */
  get nextInMs(): number {
    return this.#nextAtMs() - this.#nowMs
  }

  get events(): number {
    return this.#events
  }

  /** Runs `action` after `delayMs` of true time. Events for the same moment run in the order of planning. */
  plan(delayMs: number, action: () => void): Timer {
    const planned: Planned = { atMs: this.#nowMs + Math.max(0, delayMs), order: this.#order++, action }
    this.#push(planned)
    this.onPlanned?.()
    return {
      cancel: () => {
        planned.action = undefined
      },
    }
  }

  /** Lets time pass until `endMs`, or until `over` is true after some event. */
  async run(endMs: number, over: () => boolean): Promise<void> {
    await this.runWhile(() => !over() && this.#nextAtMs() <= endMs)
    if (!over()) this.#nowMs = Math.max(this.#nowMs, endMs)
  }

  /**
   * Runs events one at a time, each in its own immediate, so that Node.js drains the microtasks between them.
   */
  async runWhile(goesOn: () => boolean): Promise<void> {
    for (let more = true; more;) {
      more = await new Promise<boolean>((resolve, reject) => {
        let done = false
        const end = (more: boolean): void => {
          done = true
          resolve(more)
        }
        for (let k = 0; k < BATCH; k++) {
          setImmediate(() => {
            if (done) return
            try {
              if (!goesOn() || !this.#runNext()) end(false)
            } catch (error) {
              done = true
              reject(error)
            }
          })
        }
        setImmediate(() => {
          if (!done) end(true)
        })
      })
    }
  }

  #nextAtMs(): number {
    while (this.#heap.length > 0 && this.#heap[0]!.action === undefined) this.#pop()
    return this.#heap[0]?.atMs ?? Number.POSITIVE_INFINITY
  }

  #runNext(): boolean {
    if (this.#nextAtMs() === Number.POSITIVE_INFINITY) return false
    const { atMs, action } = this.#heap[0]!
    this.#pop()
    this.#nowMs = atMs
    this.#events++
    action!()
    return true
  }

  #push(planned: Planned): void {
    const heap = this.#heap
    let index = heap.length
    while (index > 0) {
      const parent = (index - 1) >> 1
      if (isBefore(heap[parent]!, planned)) break
      heap[index] = heap[parent]!
      index = parent
    }
    heap[index] = planned
  }

  #pop(): void {
    const heap = this.#heap
    const last = heap.pop()!
    if (heap.length === 0) return
    let index = 0
    for (;;) {
      let child = 2 * index + 1
      if (child >= heap.length) break
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++
      if (isBefore(last, heap[child]!)) break
      heap[index] = heap[child]!
      index = child
    }
    heap[index] = last
  }
}

function isBefore(a: Planned, b: Planned): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order)
}
