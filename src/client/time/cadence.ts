import type { Clock, Timer } from '../../platform/clock.js'

const INTERVAL_MS_MAX = 60 * 60_000

/**
 * Spaces out repeated reports. The first is due at once, and the intervals double from twice `baseMs` up to
 * an hour.
 */
export class Cadence {
  #intervalMs: number
  #dueMs = Number.NEGATIVE_INFINITY

  constructor(baseMs: number) {
    this.#intervalMs = baseMs
  }

  /** Returns true if a report is due, and then starts the next interval. */
  isDue(nowMs: number): boolean {
    if (nowMs < this.#dueMs) return false
    this.#intervalMs = nextIntervalMs(this.#intervalMs)
    this.#dueMs = nowMs + this.#intervalMs
    return true
  }
}

/** Calls `action` after `firstMs`, and then at growing intervals, until the result is disposed of. */
export function atGrowingIntervals(
  clock: Clock,
  firstMs: number,
  action: (elapsedMs: number) => void,
): Disposable {
  const beganMs = clock.nowMs()
  const arm = (intervalMs: number): Timer =>
    clock.after(intervalMs, () => {
      timer = arm(nextIntervalMs(intervalMs))
      action(clock.nowMs() - beganMs)
    })
  let timer = arm(firstMs)
  return { [Symbol.dispose]: () => timer.cancel() }
}

function nextIntervalMs(intervalMs: number): number {
  return Math.max(intervalMs, Math.min(2 * intervalMs, INTERVAL_MS_MAX))
}
