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

/** Exactly one of these is called, once. */
export interface AcquireHandlers<H> {
  readonly onGranted: (held: H) => void
  /** The work has been done before. Only for `WORK`. */
  readonly onStoredResult: (result: StoredResult) => void
  readonly onFailed: (error: LockkeeperError) => void
}

/** What a session and its handles need of their keeper. */
export interface SessionKeeper {
  readonly shutdown: {
    readonly work: RunningWork
    readonly closed: AbortSignal
    admits(claim: WantedClaim): boolean
  }
  /** The listeners are called later, so they can't interfere with what the session does next. */
  emit(event: KeeperEvent): void
  report(report: TroubleReport): void
  get(name: string, sessionId?: number): Promise<NameInfo>
  export(held: HeldClaim, request: AcquireRequest, options: ExportOptions): Promise<ExportedLock>
}

/** The session that a handle depends on. */
export interface HandleSession {
  readonly id: number
  readonly ttlMs: number
  readonly clock: Clock
  readonly keeper: SessionKeeper
  /** Why the cluster does not reply, if there is a sign of an outage. */
  outage(waitedMs: number): LockkeeperError | undefined
  leaseState(): LeaseState
  readonly deadlineInMs: number
  readonly limits: HoldLimits
  /** From now on, a blocked event loop does not cost the session. */
  coverStalls(): void
  /** The client looks for a node that takes a request for this many milliseconds. */
  readonly connectTimeoutMs: number
  /**
   * Waits in the queues. The handle is held at the moment at which `onGranted` gets it. Returns how to cancel: afterwards no
   * handler is called, and no claim is left.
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
  /** See `HeldClaim.releaseLeaving`. */
  releaseLeaving(held: HeldClaim, cooldownMs: number): Promise<boolean>
  /** Releases it for a caller that does not wait. Returns false, and does nothing, if the caller has to wait. */
  queueRelease(held: HeldClaim, claim: AcquireRequest): boolean
  /** All handles of the same claim, which are several if it is reentrant. */
  handlesOf(held: HeldClaim): readonly HeldClaim[]
  /** Ends every handle of this claim as lost, and frees its names after the margin and the lock delay. */
  endOverdue(held: HeldClaim, owner: string, maxHoldMs: number): void
  /** Sends a request when `after` has resolved. Rejects with a `RefusedError`, or when the session is lost. */
  call(operation: Operation, after?: Promise<unknown>): Promise<OperationResponse>
  /** Resolves with the number of claims concerned. Rejects as `call` does. */
  perform(operation: Operation): Promise<number>
}

/** When to give up by our own clock. */
export interface Limit {
  readonly atMs: number
  readonly onLimit: OnLimit
}

/** The class of the handle that a grant becomes. */
export type HandleClass<H extends HeldClaim> = new (
  session: HandleSession,
  request: AcquireRequest,
  response: AcquireResponse,
) => H

/** The place of a handle among those of its session. */
export interface HandleEntry extends Linked<HandleEntry> {
  readonly held: HeldClaim
  /** The lock delay of the claim, which a reentrant request does not change. */
  lockDelayMs: number
  grantedMs: number
}

/** Names the method of a handle that restarts its maximum hold. It is registered, because the handle may be of another copy of the client. */
export const REPORT_PROGRESS: unique symbol = Symbol.for('lockkeeper.reportProgress')

/** The handle of a claim. Subclasses add what only some claims can do. */
export class HeldClaim implements Held {
  readonly token: number
  protected readonly session: HandleSession
  protected readonly request: ScopedRequest
  /** Not a public field, so that logging a lock does not print all the others. */
  readonly #entry: HandleEntry = {
    held: this,
    lockDelayMs: 0,
    grantedMs: 0,
    previous: undefined,
    next: undefined,
  }
  #handleState: HandleState = 'live'
  /** Why it has ended, unless the program has released it. */
  #error: LockkeeperError | undefined
  /** The outcome of its release, unless that was refused. */
  #release: Promise<ReleaseOutcome> | undefined
  #aborter: AbortController | undefined
  #stateListeners: Set<(state: LockState) => void> | undefined
  #requestListeners: Set<(note: string) => void> | undefined
  /** The program has asked for the state after the loss, or had a listener for it. */
  #isLossKnown = false
  #limit: HoldLimit | undefined
  /** Reports work that has not ended a TTL after its signal was aborted. */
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
    // The session may find out only now that it or this claim is lost; it then ends this handle before it returns.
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

  /** Returns true if it was held until now, and its release is queued because of `waitForRelease: false`. */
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
      // A session that is lost during the release has outlasted the block.
      const wasTaken = outcome === 'lost' && this.session.leaseState() !== 'lost'
      if (isUnreleased && isUnknown && (isLost || wasTaken)) this.#warnOfLoss()
    }
  }

  /** A program or a mock can replace it like any method. */
  set [Symbol.asyncDispose](value: () => Promise<void>) {
    Object.defineProperty(this, Symbol.asyncDispose, { value, writable: true, configurable: true })
  }

  /** Releases it at the end of a scope. Resolves with undefined if it has not waited for the outcome. */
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

  /** Returns the function that ends the work. A shutdown waits for that, or for the release. */
  beginWork(kind: WorkKind): () => void {
    const { work } = this.session.keeper.shutdown
    const end = work.begin(this, kind, this.#release === undefined)
    return () => {
      end()
      if (this.#workWatch !== undefined && !work.runsUnder(this)) this.#workWatch.cancel()
    }
  }

  /** The work was asked to end for this reason. It is reported if it still runs after a TTL. */
  protected watchWork(reason: string): void {
    const { clock, ttlMs, keeper } = this.session
    if (this.#workWatch !== undefined || !keeper.shutdown.work.runsUnder(this)) return
    const report = (): void => {
      const isHeld = this.isHeld || this.#handleState === 'kept'
      if (!isHeld && keeper.shutdown.closed.aborted) return
      const effect = isHeld ? 'It keeps others out until it ends' : 'Another holder may be at work'
      const message = `the work for ${quote(this.names)} still runs ${roughly(ttlMs)} after ${reason}. ${effect}; stop the work at its signal`
      keeper.report(troubleReport(isHeld ? 'stillStopping' : 'outlivedLock', this.names, message))
      // It may still lose the claim that it has kept.
      if (isHeld) this.#workWatch = undefined
    }
    this.#workWatch = clock.after(ttlMs, report, true)
  }

  /** See `reportProgress()`. */
  [REPORT_PROGRESS](): void {
    for (const held of this.session.handlesOf(this)) held.#limit?.restart()
  }

  /** The session calls this when the handle becomes held. */
  onHeld(): void {
    const { maxHoldMs } = this.request
    this.session.coverStalls()
    if (maxHoldMs !== undefined) this.#limit = this.startLimit(maxHoldMs, () => this.endOverdue(maxHoldMs))
  }

  /** If the event loop is blocked when this time has passed, the session expires. */
  startLimit(maxMs: number, onReached: () => void): HoldLimit {
    return new HoldLimit(this.session.limits, maxMs, onReached)
  }

  get hasLimit(): boolean {
    return this.#limit !== undefined
  }

  /** Its own maximum hold has passed, or that of the claim to which it belongs. */
  endOverdue(maxHoldMs: number): void {
    if (!isHolding(this.#handleState)) return
    // A closed keeper has nothing left to keep for this work.
    if (this.#handleState === 'kept') this.session.keeper.shutdown.work.release(this)
    this.session.endOverdue(this, this.request.owner, maxHoldMs)
  }

  checkLimit(): void {
    this.#limit?.check()
  }

  /** True if the program has released it, or has begun to. */
  get isReleasing(): boolean {
    return this.#release !== undefined
  }

  get purpose(): ClaimPurpose {
    return purposeOf(this.request)
  }

  get isMember(): boolean {
    return this.request.mode === ClaimMode.MEMBER
  }

  /** It says more than `state`, but does not look at the clock. */
  get handleState(): HandleState {
    return this.#handleState
  }

  /** True if this is one of these locks, or if their work has taken it and runs no other function under it. */
  belongsTo(tokens: readonly number[]): boolean {
    if (tokens.includes(this.token)) return true
    if (this.session.keeper.shutdown.work.runsUnder(this, 'context')) return false
    return this.request.origin?.some(({ token, isRunning }) => isRunning && tokens.includes(token)) ?? false
  }

  get isAbortedByClose(): boolean {
    return this.#error?.code === 'CLOSED'
  }

  /** The session calls this if it ends although the program has not released this claim. */
  beforeCutOff(): void {}

  /**
   * Releases it with a cooldown that no close of its keeper can cancel. Resolves with false if the session was left to expire instead.
   * Never rejects.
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

  /** The cluster may refuse the effects: the claim is then held as before. */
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

  /** Only the session reads this. */
  get entry(): HandleEntry {
    return this.#entry
  }

  /** The session calls this when another claim has replaced this one. */
  replaced(): void {
    this.#release ??= Promise.resolve('released')
    this.session.keeper.shutdown.work.release(this)
    this.transition('confirm')
  }

  /** The session calls this when the state has changed. */
  stateChanged(state: LockState): void {
    for (const listener of this.#stateListeners ?? []) callSafely(() => listener(state))
  }

  /** The session calls this when somebody asks to release this claim. */
  releaseRequested(note: string): void {
    for (const listener of this.#requestListeners ?? []) callSafely(() => listener(note))
  }

  /** Makes a transition. If that ends the handle, its listeners are called, and an error aborts its signal. */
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

/** After an error, which is the one to report. Never rejects: if the release fails as well, the claim ends with the session. */
export async function releaseQuietly(held: Held | null | undefined): Promise<void> {
  await (held instanceof HeldClaim ? held.endScope() : held?.[Symbol.asyncDispose]())?.then(
    undefined,
    () => undefined,
  )
}
