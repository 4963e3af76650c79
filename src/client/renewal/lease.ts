/** Whether this client still holds what it was granted: see `LockState`. */
export type LeaseState = 'held' | 'unsure' | 'lost'

/**
 * What a client knows of its session's TTL by its own monotonic clock (P6). The cluster starts the TTL again when it
 * commits a renewal, which cannot be before the renewal was sent: so a deadline counted from the moment of sending is
 * never later than the cluster's, however long the messages took. (Gray & Cheriton 1989, "Leases", §2.)
 *
 *     0               1/3 TTL             2/3 TTL          TTL - margin      TTL    since the last acknowledged renewal was sent
 *     |---- held ------|- held, renewing --|---- unsure -----|---- lost --------|-- earliest expiry in the cluster
 *
 * The margin covers the difference between the rates of the two clocks (0.02 % for real oscillators; the default allows
 * 5 %), timers that are late, and one turn of the event loop.
 *
 * The time of sending is in memory that threads can share: a lease with the same numbers and the same memory in another
 * thread is the same lease, and each thread can renew it.
 */
export class Lease {
  readonly ttlMs: number
  readonly #marginMs: number
  /** When the newest acknowledged renewal was sent, in whole µs: a number that is read and written in one piece. */
  readonly #sentUs: BigInt64Array

  /**
   * @param marginMs of the user's choice; by default 5 % of the TTL and at least 50 ms. Never above a third of the TTL,
   * and never below what P6 needs: the cluster counts whole milliseconds, and clocks differ.
   * @param memory that of the same lease in another thread
   */
  constructor(
    sentMs: number,
    ttlMs: number,
    marginMs: number | undefined,
    readonly memory = new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT),
  ) {
    this.ttlMs = ttlMs
    const leastMs = 1 + ttlMs * 0.001
    this.#marginMs = Math.min(Math.max(leastMs, marginMs ?? Math.max(50, ttlMs * 0.05)), ttlMs / 3)
    this.#sentUs = new BigInt64Array(memory)
    Atomics.compareExchange(this.#sentUs, 0, 0n, toUs(sentMs))
  }

  /** By the clock, not by a timer that may be late. */
  state(nowMs: number): LeaseState {
    if (nowMs < this.unsureAtMs) return 'held'
    return nowMs < this.deadlineMs ? 'unsure' : 'lost'
  }

  /**
   * A renewal sent at `sentMs` was acknowledged. An acknowledgement after the deadline changes nothing: the holder may have been notified
   * of the loss, and a lost lock never becomes held again.
   */
  onRenewed(sentMs: number, nowMs: number): void {
    const knownUs = Atomics.load(this.#sentUs, 0)
    const sentUs = toUs(sentMs)
    if (sentUs <= knownUs || this.state(nowMs) === 'lost') return
    // If another thread was faster, its renewal may be the newer one.
    if (Atomics.compareExchange(this.#sentUs, 0, knownUs, sentUs) !== knownUs) this.onRenewed(sentMs, nowMs)
  }

  get renewAtMs(): number {
    return this.#sentMs + this.ttlMs / 3
  }

  get unsureAtMs(): number {
    return this.#sentMs + (this.ttlMs * 2) / 3
  }

  get deadlineMs(): number {
    return this.#sentMs + this.ttlMs - this.#marginMs
  }

  /**
   * How long a renewal may stay unanswered before another node is tried. A reply takes a disk write and a round trip, and to look for
   * another node meanwhile interrupts nothing.
   */
  get renewalTimeoutMs(): number {
    return Math.min(500, Math.max(50, this.ttlMs / 10))
  }

  get #sentMs(): number {
    return Number(Atomics.load(this.#sentUs, 0)) / 1_000
  }
}

/** Rounds down: to have been sent earlier is safe. */
function toUs(ms: number): bigint {
  return BigInt(Math.floor(ms * 1_000))
}
