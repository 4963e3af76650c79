import { getEventListeners } from 'node:events'
import type { Linked } from '../../collections/linked-list.js'
import type { Clock, Timer } from '../../platform/clock.js'
import {
  type AcquireRequest,
  type AcquireResponse,
  ClaimMode,
  type StoredResult,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Operation, OperationResponse } from '../../protocol/operations.js'
import { callSafely } from '../call-safely.js'
import { type LockkeeperError, LockLostError, quote } from '../errors.js'
import type { KeeperEvent } from '../events.js'
import { assertKnown } from '../known-options.js'
import { toWholeMs } from '../options.js'
import type { NameInfo } from '../reading/info.js'
import { HoldLimit, type HoldLimits } from '../renewal/hold-limits.js'
import type { LeaseState } from '../renewal/lease.js'
import { roughly, type TroubleReport, troubleReport } from '../reports/report.js'
import type { RunningWork, WorkKind } from '../shutdown/running-work.js'
import { assertText, type ScopedRequest } from './claim-options.js'
import { type ClaimPurpose, purposeOf, type WantedClaim } from './claim-purpose.js'
import type { ExportedLock, ExportOptions } from './exported-lock.js'
import {
  type HandleEvent,
  type HandleState,
  hasEnded,
  isHolding,
  isOver,
  stateAfter,
} from './handle-state.js'
import type { Held, LockState, ReleaseOptions, ReleaseOutcome } from './held.js'
import { type OnLimit, type ReleaseEffects, UNNUMBERED } from './operations.js'

/** Exactly one of these handlers is called, once. */
export interface AcquireHandlers<H> {
  readonly onGranted: (held: H) => void
  /** Called instead of `onGranted` if the work of a `WORK` claim has been done before. */
  readonly onStoredResult: (result: StoredResult) => void
  readonly onFailed: (error: LockkeeperError) => void
}

export interface SessionKeeper {
  readonly shutdown: {
    readonly work: RunningWork
    readonly closed: AbortSignal
    admits(claim: WantedClaim): boolean
  }
  /** Calls the listeners asynchronously, so that they cannot interfere with what the session does next. */
  emit(event: KeeperEvent): void
  report(report: TroubleReport): void
  get(name: string, sessionId?: number): Promise<NameInfo>
  export(held: HeldClaim, request: AcquireRequest, options: ExportOptions): Promise<ExportedLock>
}

export interface HandleSession {
  readonly id: number
  readonly ttlMs: number
  readonly clock: Clock
  readonly keeper: SessionKeeper
  /** Returns an error that explains why the cluster does not reply, if there is a sign of an outage. */
  outage(waitedMs: number): LockkeeperError | undefined
  leaseState(): LeaseState
  readonly deadlineInMs: number
  readonly limits: HoldLimits
  /** Starts background renewal, so that the session survives a blocked event loop. */
  coverStalls(): void
  readonly connectTimeoutMs: number
  /**
   * Requests a claim. The handle is held when `onGranted` gets it. Returns a function that cancels the
   * request, after which no handler is called and no claim is left.
   *
   * @param limit when to give up by our own clock; `onLimit` is expected to cancel
   */
  acquire<H extends HeldClaim>(
    Handle: HandleClass<H>,
    request: AcquireRequest,
    handlers: AcquireHandlers<H>,
    limit?: Limit,
  ): () => void
  /** @param onSlow called if there is no reply within `connectTimeoutMs`; the release continues */
  release(held: HeldClaim, effects?: ReleaseEffects, onSlow?: () => void): Promise<ReleaseOutcome>
  releaseLeaving(held: HeldClaim, cooldownMs: number): Promise<boolean>
  /**
   * Releases the claim without waiting for the reply. Returns false, and does nothing, if that is not
   * possible.
   */
  queueRelease(held: HeldClaim, claim: AcquireRequest): boolean
  handlesOf(held: HeldClaim): readonly HeldClaim[]
  /** Ends every handle of this claim as lost, and frees its names after `lostMarginMs` and the lock delay. */
  endOverdue(held: HeldClaim, owner: string, maxHoldMs: number): void
  /**
   * Sends a request when `after` has resolved. Rejects with a `RefusedError`, or when the session is lost.
   */
  call(operation: Operation, after?: Promise<unknown>): Promise<OperationResponse>
  /** Sends a request, and resolves with the number of claims that it affected. Rejects as `call` does. */
  perform(operation: Operation): Promise<number>
}

export interface Limit {
  readonly atMs: number
  readonly onLimit: OnLimit
}

export type HandleClass<H extends HeldClaim> = new (
  session: HandleSession,
  request: AcquireRequest,
  response: AcquireResponse,
) => H

/** The node of a handle in its session's linked list. */
export interface HandleEntry extends Linked<HandleEntry> {
  readonly held: HeldClaim
  /** The lock delay of the claim, which a reentrant request does not change. */
  lockDelayMs: number
  grantedMs: number
}

/**
 * The key of the method that restarts a handle's maximum hold. It is a registered symbol, so that all copies
 * of the client share it.
 */
export const REPORT_PROGRESS: unique symbol = Symbol.for('lockkeeper.reportProgress')

/** The handle of a claim. Subclasses add what only some claims can do. */
export class HeldClaim implements Held {
  readonly token: number
  protected readonly session: HandleSession
  protected readonly request: ScopedRequest
  /** This field is private, so that logging a lock does not print all the handles linked to it. */
  readonly #entry: HandleEntry = {
    held: this,
    lockDelayMs: 0,
    grantedMs: 0,
    previous: undefined,
    next: undefined,
  }
  #handleState: HandleState = 'live'
  /** Why the handle has ended, unless the program has released it. */
  #error: LockkeeperError | undefined
  /** The outcome of the release. It is reset if the cluster refuses the release. */
  #release: Promise<ReleaseOutcome> | undefined
  #aborter: AbortController | undefined
  #stateListeners: Set<(state: LockState) => void> | undefined
  #requestListeners: Set<(note: string) => void> | undefined
  /** True if the program has seen the loss of the claim, or had a listener for it. */
  #isLossKnown = false
  #limit: HoldLimit | undefined
  #workWatch: Timer | undefined

  constructor(session: HandleSession, request: AcquireRequest, { token }: AcquireResponse) {
    this.session = session
    this.request = request
    this.token = token
  }

  get names(): readonly string[] {
    return this.request.names
  }

  get name(): string {
    return this.names[0]!
  }

  get state(): LockState {
    const state = this.#state
    if (state === 'lost') this.#isLossKnown = true
    return state
  }

  get #state(): LockState {
    this.checkLimit()
    // `leaseState()` may detect a loss and end this handle, so `hasEnded` is checked again afterwards.
    const leaseState = hasEnded(this.#handleState) ? undefined : this.session.leaseState()
    if (leaseState === undefined || hasEnded(this.#handleState))
      return this.#handleState === 'lost' ? 'lost' : 'released'
    return this.#handleState === 'releasing' && leaseState !== 'lost' ? 'released' : leaseState
  }

  get remainingMs(): number {
    return this.isHeld
      ? Math.max(0, Math.min(this.session.deadlineInMs, this.#limit?.remainingMs ?? Number.POSITIVE_INFINITY))
      : 0
  }

  get signal(): AbortSignal {
    if (this.#aborter === undefined) {
      this.#aborter = new AbortController()
      if (!this.isHeld && this.#error !== undefined) this.#aborter.abort(this.#error)
    }
    if (this.#aborter.signal.aborted) this.#isLossKnown = true
    return this.#aborter.signal
  }

  assertHeld(): void {
    if (this.isHeld) return
    throw this.#error ?? LockLostError.released(this)
  }

  onStateChange(listener: (state: LockState) => void): () => void {
    this.#stateListeners ??= new Set()
    this.#stateListeners.add(listener)
    return () => this.#stateListeners?.delete(listener)
  }

  onExpiring(listener: (remainingMs: number) => void): () => void {
    const onState = (state: LockState): void => {
      if (state === 'unsure') listener(this.remainingMs)
    }
    onState(this.state)
    return this.onStateChange(onState)
  }

  onReleaseRequested(listener: (note: string) => void): () => void {
    this.#requestListeners ??= new Set()
    this.#requestListeners.add(listener)
    return () => this.#requestListeners?.delete(listener)
  }

  release(options?: ReleaseOptions): Promise<ReleaseOutcome> {
    return options === undefined ? this.releaseWith() : this.#releaseAs(options)
  }

  async #releaseAs(options: ReleaseOptions): Promise<ReleaseOutcome> {
    assertKnown(options, { cooldownMs: true })
    const cooldownMs = toWholeMs('cooldownMs', options.cooldownMs ?? 0)
    return await this.releaseWith(cooldownMs === 0 ? undefined : { cooldownMs })
  }

  /** Queues the release if the claim is held and has `waitForRelease: false`. Returns true if it did. */
  queueRelease(): boolean {
    return (
      this.request.waitForRelease === false && this.isHeld && this.session.queueRelease(this, this.request)
    )
  }

  /** `await using` reads this when its block begins, and calls the result when it ends. */
  get [Symbol.asyncDispose](): () => Promise<void> {
    this.beginWork('block')
    return async () => {
      const isUnreleased = !this.isReleasing
      const isLost = this.#state === 'lost'
      const isUnknown = !this.#isLossKnown
      const outcome = await this.endScope()
      // Do not warn if the session was lost only during the release, because the lock still covered the whole
      // block.
      const wasTaken = outcome === 'lost' && this.session.leaseState() !== 'lost'
      if (isUnreleased && isUnknown && (isLost || wasTaken)) this.#warnOfLoss()
    }
  }

  /** Lets a program or a mock replace the disposer like an ordinary method. */
  set [Symbol.asyncDispose](value: () => Promise<void>) {
    Object.defineProperty(this, Symbol.asyncDispose, { value, writable: true, configurable: true })
  }

  /**
   * Releases the claim at the end of a scope. Resolves with undefined if it does not wait for the outcome.
   */
  endScope(): Promise<ReleaseOutcome | undefined> {
    if (this.queueRelease()) return Promise.resolve(undefined)
    return new Promise((resolve, reject) => {
      this.releaseWith(undefined, () => resolve(undefined)).then(resolve, reject)
    })
  }

  #warnOfLoss(): void {
    const { message } = this.#error ?? LockLostError.of(this, 'it was taken by force')
    process.emitWarning(message, {
      code: 'LOCKKEEPER_UNSEEN_LOSS',
      detail:
        'Its "await using" block went on, perhaps next to another holder. Use withLock(), which rejects, or call assertHeld().',
    })
  }

  /**
   * Registers work under this handle, and returns a function that ends it. A shutdown waits for that end, or
   * for the release.
   */
  beginWork(kind: WorkKind): () => void {
    const { work } = this.session.keeper.shutdown
    const end = work.begin(this, kind, this.#release === undefined)
    return () => {
      end()
      if (this.#workWatch !== undefined && !work.runsUnder(this)) this.#workWatch.cancel()
    }
  }

  /**
   * Emits a report if work still runs under this handle one TTL from now. `reason` says why it should have
   * stopped.
   */
  protected watchWork(reason: string): void {
    const { clock, ttlMs, keeper } = this.session
    if (this.#workWatch !== undefined || !keeper.shutdown.work.runsUnder(this)) return
    const report = (): void => {
      const isHeld = this.isHeld || this.#handleState === 'kept'
      if (!isHeld && keeper.shutdown.closed.aborted) return
      const effect = isHeld ? 'It keeps others out until it ends' : 'Another holder may be at work'
      const message = `the work for ${quote(this.names)} still runs ${roughly(ttlMs)} after ${reason}. ${effect}; stop the work at its signal`
      keeper.report(troubleReport(isHeld ? 'stillStopping' : 'outlivedLock', this.names, message))
      // The claim may still be lost later, which deserves another report.
      if (isHeld) this.#workWatch = undefined
    }
    this.#workWatch = clock.after(ttlMs, report, true)
  }

  [REPORT_PROGRESS](): void {
    for (const held of this.session.handlesOf(this)) held.#limit?.restart()
  }

  onHeld(): void {
    const { maxHoldMs } = this.request
    this.session.coverStalls()
    if (maxHoldMs !== undefined) this.#limit = this.startLimit(maxHoldMs, () => this.endOverdue(maxHoldMs))
  }

  /** Starts a time limit on this hold. The renewer thread does not renew the session beyond it. */
  startLimit(maxMs: number, onReached: () => void): HoldLimit {
    return new HoldLimit(this.session.limits, maxMs, onReached)
  }

  get hasLimit(): boolean {
    return this.#limit !== undefined
  }

  /** Gives up the claim, because it has exceeded its maximum hold. */
  endOverdue(maxHoldMs: number): void {
    if (!isHolding(this.#handleState)) return
    if (this.#handleState === 'kept') this.session.keeper.shutdown.work.release(this)
    this.session.endOverdue(this, this.request.owner, maxHoldMs)
  }

  checkLimit(): void {
    this.#limit?.check()
  }

  get isReleasing(): boolean {
    return this.#release !== undefined
  }

  get purpose(): ClaimPurpose {
    return purposeOf(this.request)
  }

  get isMember(): boolean {
    return this.request.mode === ClaimMode.MEMBER
  }

  /** The internal state. It is more detailed than `state`, but does not check the clock. */
  get handleState(): HandleState {
    return this.#handleState
  }

  /**
   * True if this handle belongs to the work under one of `tokens`. Either it has one of them, or that work
   * acquired it and it has no callback of its own.
   */
  belongsTo(tokens: readonly number[]): boolean {
    if (tokens.includes(this.token)) return true
    if (this.session.keeper.shutdown.work.runsUnder(this, 'context')) return false
    return this.request.origin?.some(({ token, isRunning }) => isRunning && tokens.includes(token)) ?? false
  }

  get isAbortedByClose(): boolean {
    return this.#error?.code === 'CLOSED'
  }

  /** Called just before the session is closed while the program still holds this claim. */
  beforeCutOff(): void {}

  /**
   * Releases the claim with a cooldown, which `close()` waits for. Resolves with false if the session was
   * left to expire instead. Never rejects.
   */
  releaseLeaving(cooldownMs: number): Promise<boolean> {
    return this.session.releaseLeaving(this, cooldownMs)
  }

  /** Replaces the data that others can read. Rejects with a `LockLostError`, or a `RefusedError`. */
  async update(data: string): Promise<void> {
    this.assertHeld()
    assertText('data', data)
    await this.session.perform({ $case: 'update', value: { ...UNNUMBERED, token: this.token, data } })
  }

  /** Releases the claim. If the cluster refuses the effects, the claim stays held. */
  releaseWith(effects?: ReleaseEffects, onSlow?: () => void): Promise<ReleaseOutcome> {
    this.session.keeper.shutdown.work.release(this)
    if (this.#release !== undefined) return this.#release
    if (this.state === 'lost') {
      this.#workWatch?.cancel()
      return Promise.resolve('lost')
    }
    const outcome = this.session.release(this, effects, onSlow)
    this.#release = outcome
    this.transition(effects === undefined ? 'confirm' : 'release')
    if (effects !== undefined)
      outcome.then(
        () => this.transition('confirm'),
        () => {
          this.#release = undefined
          this.transition('refuse')
          this.checkLimit()
        },
      )
    return outcome
  }

  get entry(): HandleEntry {
    return this.#entry
  }

  replaced(): void {
    this.#release ??= Promise.resolve('released')
    this.session.keeper.shutdown.work.release(this)
    this.transition('confirm')
  }

  stateChanged(state: LockState): void {
    for (const listener of this.#stateListeners ?? []) callSafely(() => listener(state))
  }

  releaseRequested(note: string): void {
    for (const listener of this.#requestListeners ?? []) callSafely(() => listener(note))
  }

  /**
   * Applies an event. If that ends the handle, its listeners are called, and its signal is aborted with
   * `error`, if given.
   */
  transition(event: HandleEvent, error?: LockkeeperError): void {
    const before = this.#handleState
    this.#handleState = stateAfter(before, event)
    if (isOver(this.#handleState)) this.#limit?.cancel()
    if (hasEnded(before) || !hasEnded(this.#handleState)) return
    const state = event === 'lose' ? 'lost' : 'released'
    this.#error = error
    if (event === 'abort') this.watchWork('its keeper was closed')
    if (state === 'lost' && error instanceof LockLostError && !this.isMember)
      this.watchWork(`its lock was lost: ${error.reason}`)
    if (state === 'lost')
      this.#isLossKnown ||= Boolean(
        this.#stateListeners?.size ||
          (this.#aborter && getEventListeners(this.#aborter.signal, 'abort').length),
      )
    if (error !== undefined) this.#aborter?.abort(error)
    this.stateChanged(state)
  }

  protected get isHeld(): boolean {
    const { state } = this
    return state === 'held' || state === 'unsure'
  }
}

/**
 * Releases a claim after an error, without hiding that error. Never rejects: if the release fails, the claim
 * ends with the session.
 */
export async function releaseQuietly(held: Held | null | undefined): Promise<void> {
  await (held instanceof HeldClaim ? held.endScope() : held?.[Symbol.asyncDispose]())?.then(
    undefined,
    () => undefined,
  )
}
