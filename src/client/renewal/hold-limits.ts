import type { Clock, Timer } from '../../platform/clock.js'

const NEVER = Number.POSITIVE_INFINITY

/** The maximum holds of one session. It knows the earliest at every moment, because the event loop may be blocked at any. */
export class HoldLimits {
  readonly clock: Clock
  readonly #onEarliest: (atMs: number) => void
  /** A binary heap, with the earliest limit first. */
  readonly #heap: HoldLimit[] = []
  #earliestMs = NEVER

  constructor(clock: Clock, onEarliest: (atMs: number) => void) {
    this.clock = clock
    this.#onEarliest = onEarliest
  }

  /** Only the limit itself calls this. */
  add(limit: HoldLimit): void {
    this.#heap.push(limit)
    this.#settle(limit, this.#heap.length - 1)
    this.#announce()
  }

  /** Only the limit itself calls this. Returns false if it has been removed before. */
  remove(limit: HoldLimit): boolean {
    if (limit.place < 0) return false
    const last = this.#heap.pop()!
    if (last !== limit) this.#settle(last, limit.place)
    limit.place = -1
    this.#announce()
    return true
  }

  /** Moves the limit up or down from this free place, to where it belongs. */
  #settle(limit: HoldLimit, from: number): void {
    const untilMsAt = (place: number): number => this.#heap[place]?.untilMs ?? NEVER
    let place = from
    for (;;) {
      const parent = (place - 1) >> 1
      const child = 2 * place + (untilMsAt(2 * place + 2) < untilMsAt(2 * place + 1) ? 2 : 1)
      const next = place > 0 && untilMsAt(parent) > limit.untilMs ? parent : child
      if (next === child && untilMsAt(child) >= limit.untilMs) break
      this.#put(this.#heap[next]!, place)
      place = next
    }
    this.#put(limit, place)
  }

  #put(limit: HoldLimit, place: number): void {
    this.#heap[place] = limit
    limit.place = place
  }

  #announce(): void {
    const atMs = this.#heap[0]?.untilMs ?? NEVER
    if (atMs === this.#earliestMs) return
    this.#earliestMs = atMs
    this.#onEarliest(atMs)
  }
}

/** The maximum hold of one handle, or the `atMost` of a run. The clock decides, so a late timer changes nothing. */
export class HoldLimit {
  /** Its index in the heap of its session, or -1. */
  place = -1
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
