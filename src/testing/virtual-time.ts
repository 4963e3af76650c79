import { durationText } from '../client/time/durations.js'
import { TestClusterError } from './errors.js'
import { SimulatedWorld } from './simulated/world.js'

/**
 * Longer than any step of a request (a packet, a disk write, a turn of an event loop), and shorter than any
 * timeout.
 */
const STEP_MS_MAX = 0.5

interface TimeWaiter {
  readonly isDone: () => boolean
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

/**
 * Drives a simulated world from a test. Events that are due very soon run automatically, so a request
 * completes without help. Otherwise time stands still until the test advances it, so slow real I/O never
 * expires a session.
 */
export class VirtualTime {
  readonly world = new SimulatedWorld(() => this.#wake())
  readonly #waiters = new Set<TimeWaiter>()
  #isRunning = false
  #runsUntilMs = 0
  #end: { readonly reason: unknown } | undefined

  /** Lets the events of the next `ms` run automatically. */
  keepRunning(ms: number): void {
    this.#runsUntilMs = Math.max(this.#runsUntilMs, this.world.nowMs + ms + STEP_MS_MAX)
  }

  pass(ms: number): Promise<void> {
    let isDue = false
    this.world.plan(ms, () => {
      isDue = true
    })
    return this.#passUntil(() => isDue)
  }

  /**
   * Lets time pass until `isDone`. Rejects with a `TestClusterError` after `limitMs`; `what` completes
   * "waited for …".
   */
  async until(what: string, limitMs: number, isDone: () => boolean): Promise<void> {
    let isLate = false
    const limit = this.world.plan(limitMs, () => {
      isLate = true
    })
    await this.#passUntil(() => isLate || isDone())
    limit.cancel()
    if (isLate) throw new TestClusterError(`waited ${durationText(limitMs)} of virtual time for ${what}`)
  }

  /** Like `until`, but waits for the promise to settle, and settles the same way. */
  async untilSettled<T>(what: string, limitMs: number, promise: PromiseLike<T>): Promise<T> {
    let isSettled = false
    const settle = (): void => {
      isSettled = true
    }
    promise.then(settle, settle)
    await this.until(what, limitMs, () => isSettled)
    return await promise
  }

  /** Stops time for good, and rejects all waits with `reason`. */
  stop(reason: unknown): void {
    this.#end ??= { reason }
    for (const { reject } of this.#waiters) reject(reason)
    this.#waiters.clear()
  }

  #passUntil(isDone: () => boolean): Promise<void> {
    if (this.#end !== undefined) return Promise.reject(this.#end.reason)
    return new Promise((resolve, reject) => this.#waiters.add({ isDone, resolve, reject }))
  }

  #wake(): void {
    if (this.#isRunning) return
    this.#isRunning = true
    void this.#run()
  }

  async #run(): Promise<void> {
    try {
      do {
        await this.world.runWhile(() => this.#hasWork() && this.#doneWaiter() === undefined)
        const waiter = this.#doneWaiter()
        if (waiter !== undefined) this.#waiters.delete(waiter)
        waiter?.resolve()
      } while (this.#hasWork())
      this.#isRunning = false
    } catch (error) {
      const isReported = this.#waiters.size > 0
      this.stop(error)
      // If nobody is waiting, fail the test with an unhandled rejection. Otherwise it would hang.
      if (!isReported) throw error
    }
  }

  #hasWork(): boolean {
    if (this.#end !== undefined) return false
    const { nowMs, nextInMs } = this.world
    return this.#waiters.size > 0 || nextInMs <= Math.max(STEP_MS_MAX, this.#runsUntilMs - nowMs)
  }

  #doneWaiter(): TimeWaiter | undefined {
    for (const waiter of this.#waiters) if (waiter.isDone()) return waiter
    return undefined
  }
}
