import { type Linked, LinkedList } from '../../collections/linked-list.js'
import type { Clock, Timer } from '../../platform/clock.js'

const NEVER = Number.POSITIVE_INFINITY

/** The maximum holds of one session. It knows the earliest at every moment, because the event loop may be blocked at any. */
export class HoldLimits {
  readonly clock: Clock
  readonly #onEarliest: (atMs: number) => void
  /** Limits of the same length end in the order in which they began. */
  readonly #byLength = new Map<number, LinkedList<HoldLimit>>()
  #earliestMs = NEVER

  constructor(clock: Clock, onEarliest: (atMs: number) => void) {
    this.clock = clock
    this.#onEarliest = onEarliest
  }

  /** For the limit itself. */
  add(limit: HoldLimit): void {
    const list = this.#byLength.get(limit.maxMs) ?? new LinkedList()
    this.#byLength.set(limit.maxMs, list)
    list.append(limit)
    if (limit.untilMs < this.#earliestMs) this.#setEarliest(limit.untilMs)
  }

  /** For the limit itself. Returns false if it has been removed before. */
  remove(limit: HoldLimit): boolean {
    const list = this.#byLength.get(limit.maxMs)
    if (!list?.has(limit)) return false
    list.remove(limit)
    if (list.size === 0) this.#byLength.delete(limit.maxMs)
    if (limit.untilMs > this.#earliestMs) return true
    let earliestMs = NEVER
    for (const { oldest } of this.#byLength.values()) earliestMs = Math.min(earliestMs, oldest!.untilMs)
    this.#setEarliest(earliestMs)
    return true
  }

  #setEarliest(atMs: number): void {
    this.#earliestMs = atMs
    this.#onEarliest(atMs)
  }
}

/** The maximum hold of one handle, or the `atMost` of a run. The clock decides, so a late timer changes nothing. */
export class HoldLimit implements Linked<HoldLimit> {
  previous: HoldLimit | undefined
  next: HoldLimit | undefined
  readonly maxMs: number
  untilMs: number
  readonly #limits: HoldLimits
  readonly #onReached: () => void
  #timer: Timer

  /** Starts at once. `onReached` may be called until it has called `cancel`. */
  constructor(limits: HoldLimits, maxMs: number, onReached: () => void) {
    this.#limits = limits
    this.maxMs = maxMs
    this.#onReached = onReached
    this.untilMs = limits.clock.nowMs() + maxMs
    this.#timer = this.#arm()
    limits.add(this)
  }

  get remainingMs(): number {
    return this.untilMs - this.#limits.clock.nowMs()
  }

  check(): void {
    if (this.remainingMs <= 0) this.#onReached()
  }

  /** The timer stays as it is, so that work can call this for every item. */
  restart(): void {
    if (!this.#limits.remove(this)) return
    this.untilMs = this.#limits.clock.nowMs() + this.maxMs
    this.#limits.add(this)
  }

  cancel(): void {
    this.#timer.cancel()
    this.#limits.remove(this)
  }

  /** The session keeps the process running, for as long as it should. */
  #arm(): Timer {
    const check = (): void => {
      if (this.remainingMs > 0) this.#timer = this.#arm()
      else this.#onReached()
    }
    return this.#limits.clock.after(Math.max(0, this.remainingMs), check, true)
  }
}
