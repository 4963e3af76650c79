import type { Input } from '../../raft/index.js'
import type { Clock, Timer } from '../platform/clock.js'

const TICK: Input = { kind: 'tick' }
const NONE: readonly Input[] = []

/**
 * Counts the ticks of Raft without waking up for each. It sleeps until one is due that may cause something, and the ticks
 * before it are taken with whatever input comes first.
 *
 * Ticks are counted by absolute time, so that on a busy machine, where timers are late, elections do not take longer. But
 * ticks beyond the end of a sleep are skipped: this process was stalled, and what waits in the sockets comes first.
 */
export class Ticker {
  readonly #clock: Clock
  readonly #tickMs: number
  readonly #onDue: () => void
  /** The time of the last tick that was taken. */
  #tickedAtMs: number
  /** From that tick to the end of the sleep; 0 while it does not sleep. */
  #ticksLeft = 0
  #timer: Timer | undefined
  /** A timer may fire a fraction of a millisecond early. */
  #hasFired = false

  /** `onDue` must call `take`. */
  constructor(clock: Clock, tickMs: number, onDue: () => void) {
    this.#clock = clock
    this.#tickMs = tickMs
    this.#onDue = onDue
    this.#tickedAtMs = clock.nowMs()
  }

  /** The longest time from now for which this process may sleep on purpose. */
  get sleepMs(): number {
    return Math.max(1, this.#ticksLeft) * this.#tickMs
  }

  /** Calls `onDue` at the latest this many ticks after the last one that was taken. */
  wakeWithin(ticks: number): void {
    if (this.#ticksLeft > 0 && this.#ticksLeft <= ticks) return
    this.#timer?.cancel()
    this.#ticksLeft = ticks
    this.#timer = this.#clock.after(this.#tickedAtMs + ticks * this.#tickMs - this.#clock.nowMs(), () => {
      this.#hasFired = true
      this.#onDue()
    })
  }

  /** The ticks that have passed. If the sleep is over with them, `wakeWithin` must begin the next. */
  take(): readonly Input[] {
    if (this.#ticksLeft === 0) return NONE
    const nowMs = this.#clock.nowMs()
    const passed = Math.max(
      this.#hasFired ? this.#ticksLeft : 0,
      Math.floor((nowMs - this.#tickedAtMs) / this.#tickMs),
    )
    if (passed <= 0) return NONE
    const count = Math.min(passed, this.#ticksLeft)
    const missed = passed - count
    this.#tickedAtMs = missed > 0 ? nowMs : this.#tickedAtMs + count * this.#tickMs
    this.#ticksLeft -= count
    this.#hasFired = false
    if (this.#ticksLeft === 0) this.#timer?.cancel()
    return [...Array<Input>(count - 1).fill(TICK), { kind: 'tick', missed }]
  }

  stop(): void {
    this.#timer?.cancel()
  }
}
