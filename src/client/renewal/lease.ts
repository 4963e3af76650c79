import { SHARED_LOSSES_BYTES } from './shared-losses.js'

/** Whether this client still holds what it was granted: see `LockState`. */
export type LeaseState = 'held' | 'unsure' | 'lost'

/** The indexes of the times in shared memory. */
const SENT = 0
const OWNER_DUE = 1
const LIMIT = 2

/**
 * How long a session is certainly alive, by the client's monotonic clock (P6). The cluster restarts the TTL
 * when its leader gets a renewal, which cannot be before the renewal was sent. So a deadline counted from the
 * moment of sending is never later than the cluster's. (Gray & Cheriton 1989, "Leases", §2.)
 *
 *     0               1/3 TTL             2/3 TTL          TTL - margin      TTL    since the last acknowledged renewal was sent
 *     |---- held ------|- held, renewing --|---- unsure -----|---- lost --------|-- earliest expiry in the cluster
 *
 * The margin covers clock drift (0.02 % for real oscillators; the default allows 5 %), late timers, and one
 * turn of the event loop.
 *
 * Threads can share a lease through `memory`, and each of them can renew it.
 */
export class Lease {
  readonly ttlMs: number
  readonly marginMs: number
  /** When the newest acknowledged renewal was sent, in whole µs, so that threads can share it atomically. */
  #sentUs: number
  #ownerDueMs: number
  /**
   * Replaces `#sentUs` and `#ownerDueMs` once another thread needs them. It is allocated lazily, because
   * shared memory is expensive.
   */
  #shared: BigInt64Array<SharedArrayBuffer> | undefined

  /**
   * @param marginMs the user's choice, if any. It is raised to what P6 needs for clock drift and for the
   * cluster's rounding to milliseconds.
   * @param memory the `memory` of the same lease in another thread
   */
  constructor(sentMs: number, ttlMs: number, marginMs: number | undefined, memory?: SharedArrayBuffer) {
    this.ttlMs = ttlMs
    const leastMs = 1 + ttlMs * 0.001
    this.marginMs = Math.min(Math.max(leastMs, marginMs ?? Math.max(50, ttlMs * 0.05)), ttlMs / 3)
    this.#sentUs = toUs(sentMs)
    this.#ownerDueMs = sentMs
    if (memory !== undefined) this.#shared = new BigInt64Array(memory)
  }

  /** The memory that this lease shares with the renewer thread. It also holds the `SharedLosses`. */
  get memory(): SharedArrayBuffer {
    if (this.#shared === undefined) {
      this.#shared = new BigInt64Array(
        new SharedArrayBuffer(3 * BigInt64Array.BYTES_PER_ELEMENT + SHARED_LOSSES_BYTES),
      )
      this.#shared[SENT] = BigInt(this.#sentUs)
      this.ownerDueMs = this.#ownerDueMs
      this.limitMs = Number.POSITIVE_INFINITY
    }
    return this.#shared.buffer
  }

  /**
   * When the next timer of the session's own thread is due. A time in the past shows that its event loop is
   * blocked.
   */
  get ownerDueMs(): number {
    return this.#loadMs(OWNER_DUE)
  }

  set ownerDueMs(atMs: number) {
    this.#ownerDueMs = atMs
    this.#storeMs(OWNER_DUE, atMs)
  }

  /** When the earliest maximum hold of the session ends. */
  get limitMs(): number {
    return this.#loadMs(LIMIT)
  }

  set limitMs(atMs: number) {
    this.#storeMs(LIMIT, atMs)
  }

  state(nowMs: number): LeaseState {
    if (nowMs < this.unsureAtMs) return 'held'
    return nowMs < this.deadlineMs ? 'unsure' : 'lost'
  }

  /**
   * Extends the lease for a renewal that was sent at `sentMs`. An acknowledgement after the deadline is
   * ignored, because a lost lock never becomes held again.
   */
  onRenewed(sentMs: number, nowMs: number): void {
    const knownUs = this.#knownUs
    const sentUs = toUs(sentMs)
    if (sentUs <= knownUs || this.state(nowMs) === 'lost') return
    if (this.#shared === undefined) this.#sentUs = sentUs
    // If another thread has updated the time meanwhile, compare again.
    else if (Number(Atomics.compareExchange(this.#shared, SENT, BigInt(knownUs), BigInt(sentUs))) !== knownUs)
      this.onRenewed(sentMs, nowMs)
  }

  get renewAtMs(): number {
    return this.#sentMs + this.ttlMs / 3
  }

  get unsureAtMs(): number {
    return this.#sentMs + (this.ttlMs * 2) / 3
  }

  get deadlineMs(): number {
    return this.#sentMs + this.ttlMs - this.marginMs
  }

  /**
   * How long a renewal may stay unanswered before another node is tried. It can be short, because trying
   * another node interrupts nothing.
   */
  get renewalTimeoutMs(): number {
    return Math.min(500, Math.max(50, this.ttlMs / 10))
  }

  get #sentMs(): number {
    return this.#knownUs / 1_000
  }

  get #knownUs(): number {
    return this.#shared === undefined ? this.#sentUs : Number(Atomics.load(this.#shared, SENT))
  }

  #loadMs(place: number): number {
    return Number(Atomics.load(this.#shared!, place)) / 1_000
  }

  #storeMs(place: number, atMs: number): void {
    if (this.#shared !== undefined)
      Atomics.store(this.#shared, place, BigInt(Math.min(toUs(atMs), Number.MAX_SAFE_INTEGER)))
  }
}

/** Rounds down, because an earlier send time can only shorten the lease. */
function toUs(ms: number): number {
  return Math.floor(ms * 1_000)
}
