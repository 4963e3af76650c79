import type { Clock, Timer } from '../../platform/clock.js'
import type { SessionCredentials } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { RenewalChannel } from '../ports.js'
import type { Lease, LeaseState } from './lease.js'
import { RenewalGroup, type RenewedTogether } from './renewal-group.js'
import { Silence } from './silence.js'
import type { WaitingLease } from './waiting-leases.js'

/** A node that leaves a renewal unanswered for this long is not just slow. */
const UNANSWERED_MS = 1_000
/** Of the TTL: half of the time from when a renewal is due until the lease is `unsure`. */
const LATE_SHARE = 1 / 6
/** A session joins the batch of another one this share of its TTL before it is due. That is half of the time between renewals. */
const EARLY_SHARE = 1 / 6
/** An idle session waits this share of its TTL for the reply to a batch: thousands must not move whenever their node is slow for a moment. */
const BATCH_TIMEOUT_SHARE = EARLY_SHARE
/** A session that was taken along is due this share of its TTL later. It is then taken along again before its timer fires. */
const FOLLOW_SHARE = 1 / 20
/**
 * If a renewal on the stream is unanswered for this share of the TTL, one more follows it. Otherwise the lease would have to last for two
 * slow replies in a row, which a wide margin does not allow.
 */
const OVERLAP_SHARE = 1 / 4
/** A timer that is late by this share of the TTL explains a loss. */
const PAUSE_SHARE = 1 / 3

export interface LeaseListener {
  /** Sends a renewal, if a node is attached. */
  sendRenewal(): void
  /** Sends one more while the first is still awaited. If it is acknowledged, that goes to `onRenewedElsewhere`. */
  sendOverlappingRenewal(): void
  /** The attached node has answered a renewal. */
  onRenewed(): void
  /** The attached node has not answered a renewal in time; another node may do better. */
  onSilence(): void
  /** A renewal was acknowledged this long after it was due. */
  onLate(lateMs: number): void
  /** The lease state has changed. `lost` is the last. */
  onChange(state: LeaseState): void
}

/** The renewal that is awaited. */
type RenewalInFlight =
  | {
      readonly by: 'stream'
      readonly sentMs: number
      /** Another one has followed it. */
      isOverlapped: boolean
    }
  | {
      readonly by: 'batch'
      readonly sentMs: number
      readonly batch: object
      /** The batch is that of another session. */
      readonly isTakenAlong: boolean
    }

/**
 * Keeps a lease renewed, with one timer: a renewal each third of the TTL, one awaited at a time. A renewal that was
 * in progress when its stream broke counts for nothing; the hello to the next node is a renewal itself.
 *
 * Where it can, it shares the regular renewals with other sessions: see `RenewalGroup`. Only the stream says why one has failed.
 *
 * When a request stays unanswered, a renewal also tests the node: see `Silence`.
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
  /** When to send the next renewal, or to report that the one in flight is unanswered. */
  #nextMs = 0
  #timer: Timer | undefined
  #timerAtMs = Number.POSITIVE_INFINITY
  #armedAtMs = 0
  /** The most that the timer has been late since the last renewal. */
  #timerLateMs = 0

  constructor(clock: Clock, credentials: SessionCredentials, lease: Lease, listener: LeaseListener) {
    this.credentials = credentials
    this.#clock = clock
    this.#lease = lease
    this.#listener = listener
  }

  /** By the clock at this moment. If it has changed, the listener has been notified when this returns. */
  state(nowMs = this.#clock.nowMs()): LeaseState {
    if (this.#state === 'lost') return 'lost'
    this.#timerLateMs = Math.max(this.#timerLateMs, nowMs - Math.max(this.#timerAtMs, this.#armedAtMs))
    const state = this.#lease.state(nowMs)
    if (state !== this.#state) this.#change(state)
    return state
  }

  /** How long this thread has not run, if that was long enough to explain a loss; otherwise 0. */
  get pausedMs(): number {
    return this.#timerLateMs >= this.#lease.ttlMs * PAUSE_SHARE ? this.#timerLateMs : 0
  }

  get isUnanswered(): boolean {
    return this.#inFlight !== undefined && this.#clock.nowMs() - this.#inFlight.sentMs >= UNANSWERED_MS
  }

  /** A node has sent its welcome to a hello that was sent at `sentMs`. */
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

  /** The session has left its node on purpose. There is no timer until it is attached again. */
  suspend(): void {
    this.onDetached()
    this.#timer?.cancel()
    this.#timerAtMs = Number.POSITIVE_INFINITY
  }

  /** A request has been sent to the attached node. */
  onRequested(): void {
    if (this.#inFlight?.by === 'batch') this.#expectReply(this.#clock.nowMs())
    if (this.#isAttached && !this.#silence.isCounting) this.#silentFrom(this.#clock.nowMs())
  }

  /** Requests have been answered; `isWaiting`: others have not. */
  onReplied(isWaiting: boolean): void {
    this.#silentFrom(isWaiting ? this.#clock.nowMs() : undefined)
  }

  /** The renewal on the stream was acknowledged. */
  onRenewed(): void {
    if (this.#inFlight?.by === 'stream') this.#acknowledged(this.#inFlight.sentMs)
    this.#listener.onRenewed()
  }

  /** After a stall, the lease may have run out unnoticed. A renewal would then keep its locks from others for another TTL. */
  isReadyForBatch(nowMs: number): boolean {
    if (this.#inFlight !== undefined || nowMs >= this.#lease.deadlineMs) return false
    return nowMs >= this.#nextMs - this.#lease.ttlMs * EARLY_SHARE
  }

  /** An idle session waits at least until it is due, so its timer can stay as it is. */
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

  /** The renewal in flight was refused with a transient error, as when there is no leader. */
  onPostponed(): void {
    this.#inFlight = undefined
    this.#nextMs = this.#clock.nowMs() + this.#lease.renewalTimeoutMs
    this.#arm()
  }

  /** No more renewals; from now on the state is `lost`. */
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

  /** A request is unanswered, so the batch in flight also tests the node. */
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
    // Not each time: a timer that finds nothing due sets itself again.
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
    // Even if the next renewal is due, it waits for the timer: the rest of its batch is acknowledged by then, and can join it.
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

  /** A renewal that tests the node takes the way of the requests. */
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

  /** When to send a renewal; while one is in flight, when to report that it is unanswered. */
  get #dueMs(): number {
    return this.#inFlight === undefined ? Math.min(this.#nextMs, this.#silence.testAtMs) : this.#nextMs
  }
}
