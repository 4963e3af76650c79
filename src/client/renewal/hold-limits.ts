import type { Clock, Timer } from '../../platform/clock.js'

const NEVER = Number.POSITIVE_INFINITY

/**
 * The maximum holds of one session. Each change of the earliest limit is published at once for the renewer
 * thread, because the event loop may block at any moment.
 */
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

  add(limit: HoldLimit): void {
    this.#heap.push(limit)
    this.#settle(limit, this.#heap.length - 1)
    this.#announce()
  }

  remove(limit: HoldLimit): boolean {
    if (limit.place < 0) return false
    const last = this.#heap.pop()!
    if (last !== limit) this.#settle(last, limit.place)
    limit.place = -1
    this.#announce()
    return true
  }

  /** Sifts the limit up or down the heap, starting at the free index `from`. */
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

/** A time limit on one handle: its maximum hold, or the `atMost` of a scheduled run. */
export class HoldLimit {
  place = -1
  readonly maxMs: number
  untilMs: number
  readonly #limits: HoldLimits
  readonly #onReached: () => void
  #timer: Timer

  /** The limit starts at once. `onReached` may be called repeatedly until the limit is cancelled. */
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

  /** Restarts the limit cheaply, without touching the timer, which rearms itself if it fires early. */
  restart(): void {
    if (!this.#limits.remove(this)) return
    this.untilMs = this.#limits.clock.nowMs() + this.maxMs
    this.#limits.add(this)
  }

  cancel(): void {
    this.#timer.cancel()
    this.#limits.remove(this)
  }

  /** Uses a background timer, because only the session should keep the process running. */
  #arm(): Timer {
    const check = (): void => {
      if (this.remainingMs > 0) this.#timer = this.#arm()
      else this.#onReached()
    }
    return this.#limits.clock.after(Math.max(0, this.remainingMs), check, true)
  }
}
