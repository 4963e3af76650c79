import timers from 'node:timers'
import type { Timer } from '../../platform/clock.js'

interface Planned {
  readonly atMs: number
  /** Breaks ties: first planned, first run. */
  readonly order: number
  action: (() => void) | undefined
}

/** Taken now: the fake timers of test runners replace it later. */
const { setImmediate } = timers

/** Events of one batch of immediates; see `runWhile`. */
const BATCH = 64

/**
 * True time, which no process of the simulation can see, and everything that is planned. Many
 * processes share it, each with a clock that drifts, and one run has a million events.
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

  /** Until the next event; infinite if there is none. */
  get nextInMs(): number {
    return this.#nextAtMs() - this.#nowMs
  }

  get events(): number {
    return this.#events
  }

  /** Runs `action` once, `delayMs` of true time from now. What is planned for the same moment runs in the order of planning. */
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
   * Runs one event at a time, and all promises that it settles before the next: immediates queued together run in order, with
   * the microtasks drained after each.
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

  /** Drops the cancelled events before it. */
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
