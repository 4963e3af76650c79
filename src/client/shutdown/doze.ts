import type { Clock, Timer } from '../../platform/clock.js'
import type { Lease } from '../renewal/lease.js'

/** Work that has closed its own keeper usually ends within this time. */
const FIRST_WAKE_MS = 100

export interface DozingSession {
  readonly clock: Clock
  /** See `Ports.realTimeout`. */
  realTimeout(delayMs: number): AbortSignal | undefined
  readonly lease: Lease
  readonly connectTimeoutMs: number
  isAttached(): boolean
  /** True if no request waits for a reply. */
  isIdle(): boolean
  /** Leaves its node, and stops its timers. */
  suspend(): void
  /** Looks for a node, unless it is over. */
  resume(): void
}

/**
 * Keeps the session of a closed keeper for the work that still runs, without keeping the process running. A stream of gRPC cannot be told
 * to let its process end. So the session has a stream only for a request, or for a hello, which renews it.
 */
export class Doze {
  readonly #session: DozingSession
  #timer: Timer
  #isAwake = true
  /** Is defined until the first timer is replaced or stopped. */
  #firstWake: AbortSignal | undefined

  constructor(session: DozingSession) {
    this.#session = session
    const begin = (): void => (session.isIdle() ? this.#sleep(session.lease.renewAtMs) : this.#attempt())
    this.#timer = session.clock.after(FIRST_WAKE_MS, begin, true)
    // Under fake timers, the stream would keep the test runner from ending.
    this.#firstWake = session.realTimeout(FIRST_WAKE_MS)
    this.#firstWake?.addEventListener('abort', () => this.#firstWake && begin())
  }

  /** A node has sent its welcome, or replies. */
  onAnswered(): void {
    if (this.#isAwake && this.#session.isAttached() && this.#session.isIdle())
      this.#sleep(this.#session.lease.renewAtMs)
  }

  wake(): void {
    if (this.#isAwake) return
    this.#isAwake = true
    this.#attempt()
    this.#session.resume()
  }

  /** The session stays as it is. */
  stop(): void {
    this.#firstWake = undefined
    this.#timer.cancel()
  }

  /** In an outage, the process gets a chance to end after each attempt. None outlasts the lease. */
  #attempt(): void {
    const { clock, lease, connectTimeoutMs } = this.#session
    const untilMs = Math.min(clock.nowMs() + connectTimeoutMs, lease.deadlineMs)
    this.#at(untilMs, () => this.#sleep(clock.nowMs() + lease.renewalTimeoutMs))
    this.onAnswered()
  }

  #sleep(untilMs: number): void {
    this.#isAwake = false
    this.#session.suspend()
    this.#session.lease.ownerDueMs = untilMs
    this.#at(untilMs, () => this.wake())
  }

  #at(atMs: number, action: () => void): void {
    const { clock } = this.#session
    this.stop()
    this.#timer = clock.after(Math.max(0, atMs - clock.nowMs()), action, true)
  }
}
