import type { Clock, Timer } from '../../platform/clock.js'
import type { Lease } from '../renewal/lease.js'

/**
 * The delay before the first disconnect. Work that has closed its own keeper usually ends within this time.
 */
const FIRST_WAKE_MS = 100

export interface DozingSession {
  readonly clock: Clock
  realTimeout(delayMs: number): AbortSignal | undefined
  readonly lease: Lease
  readonly connectTimeoutMs: number
  isAttached(): boolean
  isIdle(): boolean
  /** Disconnects the session, and stops its timers. */
  suspend(): void
  /** Reconnects the session, unless it is over. */
  resume(): void
}

/**
 * Keeps a closed keeper's session alive for work that still runs, without keeping the process running. An
 * open gRPC stream would prevent an exit, so the session connects only to send a request or to renew itself
 * with a hello.
 */
export class Doze {
  readonly #session: DozingSession
  #timer: Timer
  #isAwake = true
  /** A real-time signal that backs up the first timer, which a test may have faked. `stop` clears it. */
  #firstWake: AbortSignal | undefined

  constructor(session: DozingSession) {
    this.#session = session
    const begin = (): void => (session.isIdle() ? this.#sleep(session.lease.renewAtMs) : this.#attempt())
    this.#timer = session.clock.after(FIRST_WAKE_MS, begin, true)
    // Also start a real timer. If a test has faked the timers, the stream would otherwise stay open and keep
    // the runner from exiting.
    this.#firstWake = session.realTimeout(FIRST_WAKE_MS)
    this.#firstWake?.addEventListener('abort', () => this.#firstWake && begin())
  }

  /** Called after a welcome or replies. Disconnects if no request is left. */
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

  stop(): void {
    this.#firstWake = undefined
    this.#timer.cancel()
  }

  /**
   * Limits how long the session stays awake, so that the process can exit between attempts during an outage.
   */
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
