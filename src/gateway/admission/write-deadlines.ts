import { hostMs, systemClock } from '../../platform/clock.js'
import { KEY_LIMITS } from '../../protocol/key-calls.js'

/** A gateway that is never idle is assumed to have read its backlog this many ticks after a stall. */
const CATCH_UP_TICKS_MAX = 6

/**
 * Gives the commands of Redis and etcd their deadlines. A socket does not say when its bytes arrived, and after a stall
 * they may be old. So a command counts as having arrived at the tick before the last one: the event loop has had a whole
 * interval since then to read what was older.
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

  /** An interval timer calls this with the total time for which the event loop has had nothing to read. */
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
