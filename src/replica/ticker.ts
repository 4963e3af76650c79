import type { Input } from '../../raft/index.js'
import type { Clock, Timer } from '../platform/clock.js'

const TICK: Input = { kind: 'tick' }
const NONE: readonly Input[] = []

/**
 * Produces Raft's ticks without waking up for each. It sleeps until a tick that can have an effect, and
 * delivers the earlier ticks with the next input.
 *
 * Ticks follow absolute time, so that late timers on a busy host do not prolong elections. Ticks missed
 * during a stall are skipped, so that no timeout fires before the process has read its sockets.
 */
export class Ticker {
  readonly #clock: Clock
  readonly #tickMs: number
  readonly #onDue: () => void
  #tickedAtMs: number
  /** The number of ticks from `#tickedAtMs` to the end of the sleep; 0 while no sleep is planned. */
  #ticksLeft = 0
  #timer: Timer | undefined
  /** True if the timer has fired. That ends the sleep even if it was a fraction of a millisecond early. */
  #hasFired = false

  /** `onDue` must call `take`. */
  constructor(clock: Clock, tickMs: number, onDue: () => void) {
    this.#clock = clock
    this.#tickMs = tickMs
    this.#onDue = onDue
    this.#tickedAtMs = clock.nowMs()
  }

  /** An upper bound for the rest of the planned sleep. */
  get sleepMs(): number {
    return Math.max(1, this.#ticksLeft) * this.#tickMs
  }

  /** Calls `onDue` no later than this many ticks after the last tick that `take` has returned. */
  wakeWithin(ticks: number): void {
    if (this.#ticksLeft > 0 && this.#ticksLeft <= ticks) return
    this.#timer?.cancel()
    this.#ticksLeft = ticks
    this.#timer = this.#clock.after(this.#tickedAtMs + ticks * this.#tickMs - this.#clock.nowMs(), () => {
      this.#hasFired = true
      this.#onDue()
    })
  }

  /**
   * Returns the ticks that have passed since the last call. If they complete the sleep, the caller must begin
   * another with `wakeWithin`.
   */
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
