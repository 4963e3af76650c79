import type { Clock, Timer } from '../../platform/clock.js'
import type { SessionCredentials } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { RenewalChannel } from '../ports.js'
import type { Lease, LeaseState } from './lease.js'
import { RenewalGroup, type RenewedTogether } from './renewal-group.js'
import { Silence } from './silence.js'
import type { WaitingLease } from './waiting-leases.js'

/** A renewal that is unanswered for this long is a sign of an outage. */
const UNANSWERED_MS = 1_000
/** A renewal is reported as late if it is acknowledged this fraction of the TTL after it was due. */
const LATE_SHARE = 1 / 6
/** A session may join another session's batch this fraction of its TTL before its own renewal is due. */
const EARLY_SHARE = 1 / 6
/**
 * An idle session waits this fraction of its TTL for a batch's reply before it tries another node. A shorter
 * wait would let a brief delay move thousands of sessions.
 */
const BATCH_TIMEOUT_SHARE = EARLY_SHARE
/**
 * After joining another session's batch, a session delays its next renewal by this fraction of its TTL, so
 * that it can join the next batch too.
 */
const FOLLOW_SHARE = 1 / 20
/**
 * A second renewal is sent when the first is unanswered for this fraction of the TTL. Otherwise the lease
 * would have to outlast two slow replies in a row.
 */
const OVERLAP_SHARE = 1 / 4
/** If a timer is late by this fraction of the TTL, a lost lease is blamed on a pause of the process. */
const PAUSE_SHARE = 1 / 3

export interface LeaseListener {
  sendRenewal(): void
  /**
   * Sends a second renewal while the first is unanswered. Report its acknowledgement to `onRenewedElsewhere`.
   */
  sendOverlappingRenewal(): void
  onRenewed(): void
  /** Called when the attached node has not answered a renewal in time. */
  onSilence(): void
  /** Called when a renewal is acknowledged late, `lateMs` after it was due. */
  onLate(lateMs: number): void
  /** Called when the lease state changes. `lost` is final. */
  onChange(state: LeaseState): void
}

type RenewalInFlight =
  | {
      readonly by: 'stream'
      readonly sentMs: number
      isOverlapped: boolean
    }
  | {
      readonly by: 'batch'
      readonly sentMs: number
      readonly batch: object
      /** True if another session started the batch. */
      readonly isTakenAlong: boolean
    }

/**
 * Renews a lease every third of its TTL. If the stream breaks, the renewal in flight is dropped, and the
 * hello to the next node serves as a renewal.
 *
 * Regular renewals are batched with those of other sessions where possible: see `RenewalGroup`. One that
 * fails there is repeated on the stream, which reports the reason.
 *
 * While a request is unanswered, extra renewals test the node: see `Silence`.
 */
export class LeaseRenewer implements RenewedTogether, WaitingLease {
  readonly credentials: SessionCredentials
  readonly #clock: Clock
  readonly #lease: Lease
  readonly #listener: LeaseListener
  readonly #silence = new Silence()
  #state: LeaseState = 'held'
  #isAttached = false
  #inFlight: RenewalInFlight | undefined
  #group: RenewalGroup | undefined
  #nextMs = 0
  #timer: Timer | undefined
  #timerAtMs = Number.POSITIVE_INFINITY
  #armedAtMs = 0
  /** The most that the timer has been overdue since the last renewal. */
  #timerLateMs = 0

  constructor(clock: Clock, credentials: SessionCredentials, lease: Lease, listener: LeaseListener) {
    this.credentials = credentials
    this.#clock = clock
    this.#lease = lease
    this.#listener = listener
  }

  /** Returns the state by the clock, and first notifies the listener if it has changed. */
  state(nowMs = this.#clock.nowMs()): LeaseState {
    if (this.#state === 'lost') return 'lost'
    this.#timerLateMs = Math.max(this.#timerLateMs, nowMs - Math.max(this.#timerAtMs, this.#armedAtMs))
    const state = this.#lease.state(nowMs)
    if (state !== this.#state) this.#change(state)
    return state
  }

  /** How long this thread was paused, if that was long enough to explain a lost lease; otherwise 0. */
  get pausedMs(): number {
    return this.#timerLateMs >= this.#lease.ttlMs * PAUSE_SHARE ? this.#timerLateMs : 0
  }

  get isUnanswered(): boolean {
    return this.#inFlight !== undefined && this.#clock.nowMs() - this.#inFlight.sentMs >= UNANSWERED_MS
  }

  /** Called at a welcome, which counts as a renewal sent at `sentMs`, the time of the hello. */
  onAttached(sentMs: number, channel: RenewalChannel | undefined): void {
    this.#leaveGroup()
    if (channel !== undefined && this.#state !== 'lost') this.#group = RenewalGroup.join(channel, this)
    this.#isAttached = true
    this.#acknowledged(sentMs)
  }

  onDetached(): void {
    this.#leaveGroup()
    this.#isAttached = false
    this.#inFlight = undefined
    this.#silence.restart(undefined)
    this.#arm()
  }

  /** Detaches, and cancels the timer until the session is attached again. */
  suspend(): void {
    this.onDetached()
    this.#timer?.cancel()
    this.#timerAtMs = Number.POSITIVE_INFINITY
  }

  onRequested(): void {
    if (this.#inFlight?.by === 'batch') this.#expectReply(this.#clock.nowMs())
    if (this.#isAttached && !this.#silence.isCounting) this.#silentFrom(this.#clock.nowMs())
  }

  /** Called when requests are answered. `isWaiting` is true if others are still unanswered. */
  onReplied(isWaiting: boolean): void {
    this.#silentFrom(isWaiting ? this.#clock.nowMs() : undefined)
  }

  onRenewed(): void {
    if (this.#inFlight?.by === 'stream') this.#acknowledged(this.#inFlight.sentMs)
    this.#listener.onRenewed()
  }

  /**
   * A lease that has already run out is not ready: renewing the session would keep its lost locks taken for
   * another TTL.
   */
  isReadyForBatch(nowMs: number): boolean {
    if (this.#inFlight !== undefined || nowMs >= this.#lease.deadlineMs) return false
    return nowMs >= this.#nextMs - this.#lease.ttlMs * EARLY_SHARE
  }

  /**
   * Records that this session's renewal is in a batch. Only a session with an unanswered request rearms its
   * timer.
   */
  onBatched(batch: object, isTakenAlong: boolean, nowMs: number): void {
    this.#inFlight = { by: 'batch', sentMs: nowMs, batch, isTakenAlong }
    this.#nextMs = nowMs + this.#batchTimeoutMs
    if (this.#silence.isAwaitingReply) this.#expectReply(nowMs)
  }

  isOverdue(nowMs: number, triedMs: number): boolean {
    if (this.#state === 'lost' || nowMs >= this.#lease.deadlineMs) return false
    return nowMs >= Math.max(this.#lease.renewAtMs, triedMs + this.#batchTimeoutMs)
  }

  onRenewedElsewhere(sentMs: number): void {
    const nowMs = this.#clock.nowMs()
    const before = this.#state
    this.#lease.onRenewed(sentMs, nowMs)
    if (this.state(nowMs) !== before) this.#arm()
  }

  onBatchEnded(batch: object, isRenewed: boolean): void {
    const renewal = this.#inFlight
    if (renewal?.by !== 'batch' || renewal.batch !== batch) return
    if (isRenewed) {
      this.#acknowledged(renewal.sentMs)
      return this.#listener.onRenewed()
    }
    const sentMs = this.#clock.nowMs()
    this.#inFlight = { by: 'stream', sentMs, isOverlapped: false }
    this.#nextMs = sentMs + this.#lease.renewalTimeoutMs
    this.#listener.sendRenewal()
    this.#arm()
  }

  /** Called when the renewal in flight gets a transient refusal, such as `NO_LEADER`. */
  onPostponed(): void {
    this.#inFlight = undefined
    this.#nextMs = this.#clock.nowMs() + this.#lease.renewalTimeoutMs
    this.#arm()
  }

  stop(): void {
    this.#timer?.cancel()
    this.#leaveGroup()
    if (this.#inFlight?.by === 'batch') this.#inFlight = undefined
    this.#isAttached = false
    this.#state = 'lost'
  }

  get #batchTimeoutMs(): number {
    return Math.max(this.#lease.renewalTimeoutMs, this.#lease.ttlMs * BATCH_TIMEOUT_SHARE)
  }

  /**
   * Shortens the timeout of the batch in flight, so that a waiting request does not stay long at a dead node.
   */
  #expectReply(nowMs: number): void {
    this.#nextMs = Math.min(this.#nextMs, nowMs + this.#lease.renewalTimeoutMs)
    if (this.#nextMs < this.#timerAtMs) this.#arm()
  }

  #leaveGroup(): void {
    this.#group?.leave(this)
    this.#group = undefined
  }

  #silentFrom(sinceMs: number | undefined): void {
    this.#silence.restart(sinceMs)
    // Rearm only for an earlier time. A timer that fires too early rearms itself.
    if (this.#isAttached && this.#dueMs < this.#timerAtMs) this.#arm()
  }

  #acknowledged(sentMs: number): void {
    const nowMs = this.#clock.nowMs()
    const isTakenAlong = this.#inFlight?.by === 'batch' && this.#inFlight.isTakenAlong
    this.#inFlight = undefined
    this.#silence.onRenewed(nowMs)
    const lateMs = nowMs - this.#lease.renewAtMs
    this.#lease.onRenewed(sentMs, nowMs)
    this.#nextMs = this.#lease.renewAtMs + (isTakenAlong ? this.#lease.ttlMs * FOLLOW_SHARE : 0)
    // Even if the next renewal is already due, leave it to the timer, so that the batch's other sessions are
    // acknowledged first and can join it.
    if (this.state(nowMs) === 'held') this.#timerLateMs = 0
    this.#arm()
    if (this.#state !== 'lost' && lateMs > this.#lease.ttlMs * LATE_SHARE) this.#listener.onLate(lateMs)
  }

  #check(): void {
    if (this.state() === 'lost') return
    const nowMs = this.#clock.nowMs()
    if (this.#isAttached && nowMs >= this.#dueMs) {
      const isRegular = nowMs >= this.#nextMs
      this.#nextMs = nowMs + this.#lease.renewalTimeoutMs
      if (this.#inFlight === undefined) this.#renew(nowMs, isRegular)
      else this.#onUnanswered(this.#inFlight, nowMs)
    }
    this.#arm()
  }

  #onUnanswered(renewal: RenewalInFlight, nowMs: number): void {
    const isSlow = nowMs - renewal.sentMs >= this.#lease.ttlMs * OVERLAP_SHARE
    if (isSlow && renewal.by === 'stream' && !renewal.isOverlapped) {
      renewal.isOverlapped = true
      this.#listener.sendOverlappingRenewal()
    }
    this.#listener.onSilence()
  }

  /**
   * Only regular renewals are batched. One that probes an unresponsive node uses the stream, as the
   * unanswered requests did.
   */
  #renew(nowMs: number, isRegular: boolean): void {
    this.#inFlight = { by: 'stream', sentMs: nowMs, isOverlapped: false }
    this.#silence.onRenewalSent()
    if (!isRegular || !this.#group?.renew(this, nowMs)) this.#listener.sendRenewal()
  }

  #change(state: LeaseState): void {
    if (state === 'lost') this.stop()
    this.#state = state
    this.#listener.onChange(state)
  }

  #arm(): void {
    this.#timer?.cancel()
    if (this.#state === 'lost') return
    const { unsureAtMs, deadlineMs } = this.#lease
    const changeAtMs = this.#state === 'held' ? unsureAtMs : deadlineMs
    this.#timerAtMs = this.#isAttached ? Math.min(changeAtMs, this.#dueMs) : changeAtMs
    this.#armedAtMs = this.#clock.nowMs()
    this.#lease.ownerDueMs = Math.max(this.#timerAtMs, this.#armedAtMs)
    this.#timer = this.#clock.after(Math.max(0, this.#timerAtMs - this.#armedAtMs), () => this.#check())
  }

  /** When to send the next renewal, or to report that the one in flight is unanswered. */
  get #dueMs(): number {
    return this.#inFlight === undefined ? Math.min(this.#nextMs, this.#silence.testAtMs) : this.#nextMs
  }
}
