import { hostMs, systemClock } from '../../platform/clock.js'
import { KEY_LIMITS } from '../../protocol/key-calls.js'

/** A gateway that is never idle is assumed to have caught up this many ticks after a stall. */
const CATCH_UP_TICKS_MAX = 6

/**
 * Assigns deadlines to Redis and etcd commands. A socket does not say when its bytes arrived, and after a
 * stall they may be old. So a command counts as having arrived at the second-to-last timer tick: anything
 * older has been read since then.
 */
export class WriteDeadlines {
  readonly #nowMs: () => number
  #arrivedMs: number | undefined
  #tickedMs: number | undefined
  #idleMs = 0
  #catchUpTicks = 0

  constructor(nowMs = (): number => hostMs(systemClock)) {
    this.#nowMs = nowMs
  }

  /** The deadline of a command that is read now: see `TimedWrite`. */
  next(): number {
    return (this.#arrivedMs ?? this.#nowMs()) + KEY_LIMITS.writeMsMax
  }

  hasPassed(deadlineMs: number): boolean {
    return this.#nowMs() >= deadlineMs
  }

  /** Must be called at regular intervals, with the event loop's total idle time. */
  onTick(idleMs: number): void {
    const nowMs = this.#nowMs()
    const tickedMs = this.#tickedMs ?? nowMs
    const isCatchingUp = idleMs === this.#idleMs && this.#catchUpTicks > 0
    if (!isCatchingUp) this.#arrivedMs = tickedMs
    this.#catchUpTicks = isCatchingUp ? this.#catchUpTicks - 1 : 0
    if (nowMs - tickedMs > KEY_LIMITS.writeMsMax) this.#catchUpTicks = CATCH_UP_TICKS_MAX
    this.#tickedMs = nowMs
    this.#idleMs = idleMs
  }
}
