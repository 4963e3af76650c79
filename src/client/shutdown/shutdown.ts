import { pause, untilAborted } from '../../platform/pause.js'
import type { Operation } from '../../protocol/operations.js'
import { KeeperClosedError, quote } from '../errors.js'
import type { WantedClaim } from '../handles/claim-purpose.js'
import type { HeldClaim } from '../handles/held-claim.js'
import { callerTokens } from '../handles/lock-context.js'
import type { Ports } from '../ports.js'
import { type TroubleReport, troubleReport } from '../reports/report.js'
import { AnySignal } from '../time/any-signal.js'
import { afterMicrotasks } from '../time/microtasks.js'
import { type CloseOptions, toCloseOptions } from './close-options.js'
import { LazyAborter } from './lazy-aborter.js'
import { LOST_KEYS, RunningWork } from './running-work.js'
import type { SessionShutdown } from './session-shutdown.js'

/**
 * The default time that `close()` waits for holders to stop. It is also the limit for the cluster's replies
 * afterwards.
 */
const WAIT_MS = 2_000
/**
 * How long a closed keeper renews a handle that has no callback or `await using` block. The program may have
 * forgotten to release it.
 */
const UNRELEASED_MS = 5 * 60_000
const NAMES_SHOWN = 10
/**
 * A placeholder owner in `RunningWork` for all functions that run under a lock. It is used with
 * `waitFor: 'work'`.
 */
const FUNCTIONS: object = {}

/**
 * The phases of a keeper, in order. A phase with nothing to wait for is skipped. `close()` may resolve during
 * `keeping`.
 *
 * | phase       | claims      | handles           | ends                                       |
 * | ----------- | ----------- | ----------------- | ------------------------------------------ |
 * | `open`      | are granted | live              | with `close()`                             |
 * | `finishing` | are granted | live              | when nothing runs or waits, or `finishMs`  |
 * | `keeping`   | are refused | aborted, and kept | when they are released, or abandoned       |
 * | `closing`   | are refused | cut off           | when the session has ended, or two seconds |
 */
export type ShutdownPhase = 'open' | 'finishing' | 'keeping' | 'closing'

/**
 * The key of the internal option that says what has caused a `close()`. It is a registered symbol, so that
 * all copies of the client share it.
 */
export const CAUSE: unique symbol = Symbol.for('lockkeeper.shutdownCause')

export interface ShutdownOptions extends CloseOptions {
  /**
   * What has caused the close.
   *
   * - `handledSignal`: the program may have accepted requests that hold no lock yet, so `finishMs` does not
   *   end early until it calls `close()` itself.
   * - `nestjs`: other modules may have closed their pools, so only running work gets new claims.
   */
  readonly [CAUSE]?: 'signal' | 'handledSignal' | 'nestjs'
}

export interface ClosableKeeper {
  session(): SessionShutdown | undefined
  stopReading(): void
  report(report: TroubleReport): void
  onClosed(): void
}

interface CloseCall extends Required<CloseOptions> {
  readonly cause: ShutdownOptions[typeof CAUSE]
  /** The tokens of the locks whose work has called `close()`. */
  readonly callers: readonly number[]
  readonly ended: Promise<void>
}

/**
 * Runs the shutdown of one keeper. By default, it frees no lock, permit or leadership that the program has
 * not released.
 */
export class Shutdown {
  readonly work = new RunningWork()
  readonly #ports: Ports
  readonly #keeper: ClosableKeeper
  readonly #finishing = new LazyAborter()
  readonly #closed = new LazyAborter()
  #phase: ShutdownPhase = 'open'
  #call: CloseCall | undefined
  /** Defined if `close()` has stopped waiting while claims were still held. */
  #kept: { isRunning(): boolean; readonly ended: Promise<void> } | undefined
  #strictWork: 'admitted' | 'untilFailure' | 'refused' = 'admitted'

  constructor(ports: Ports, keeper: ClosableKeeper) {
    this.#ports = ports
    this.#keeper = keeper
  }

  get phase(): ShutdownPhase {
    return this.#phase
  }

  get takesCalls(): boolean {
    return this.#phase === 'open' || this.#phase === 'finishing'
  }

  /**
   * Aborted, with a `KeeperClosedError`, when the keeper begins to close. No leadership or scheduled run may
   * start afterwards.
   */
  get finishing(): AbortSignal {
    return this.#finishing.signal
  }

  /** Aborted, with a `KeeperClosedError`, when the keeper takes no more calls. */
  get closed(): AbortSignal {
    return this.#closed.signal
  }

  close(options: ShutdownOptions | undefined): Promise<void> {
    if (this.#call !== undefined) return this.#closeAgain(this.#call)
    let settings: Required<CloseOptions>
    try {
      settings = toCloseOptions(options ?? {}, { finishMs: 0, waitMs: WAIT_MS })
    } catch (error) {
      return Promise.reject(error)
    }
    let settle!: (running: Promise<void>) => void
    const ended = new Promise<void>((resolve) => {
      settle = resolve
    })
    const cause = options?.[CAUSE]
    // Ignore the async context after a signal. A signal listener inherits the context of the code that added
    // it, but is not part of that work.
    const callers = cause === undefined ? callerTokens() : []
    // Set `#call` before the shutdown runs, because abort listeners may use this keeper.
    this.#call = { ...settings, cause, callers, ended }
    settle(this.#run(this.#call))
    return ended
  }

  /** Closes the session, which frees everything that it holds. */
  async end(): Promise<void> {
    if (this.#phase === 'closing') return await this.#keeper.session()?.closing?.ended
    this.#phase = 'closing'
    const error = new KeeperClosedError()
    const closing = this.#keeper.session()?.close(error)
    // Abort the signals only after the close has begun, so that pending acquires end with the session instead
    // of being cancelled one by one.
    this.#abortSignals(error)
    await closing
    this.#ports.connector.close()
  }

  admits(claim: WantedClaim): boolean {
    return (this.#phase === 'open' && this.#strictWork !== 'refused') || this.#admission()(claim)
  }

  /**
   * Call this when the program may have closed its database pools. After the next failure of strict `once()`
   * work, the keeper refuses such work.
   */
  expectFailures(): void {
    if (this.#strictWork === 'admitted') this.#strictWork = 'untilFailure'
  }

  onStrictWorkFailed(): void {
    if (this.#strictWork !== 'untilFailure') return
    this.#strictWork = 'refused'
    this.#refuseUnadmitted()
  }

  /**
   * Handles a repeated `close()`. Called from work that the shutdown waits for, it resolves at once to avoid
   * a deadlock. If all work has ended, it also waits for the session to close, because the program may exit
   * next.
   */
  #closeAgain(call: CloseCall): Promise<void> {
    this.work.release(call)
    const callers = callerTokens()
    if (this.#awaited.some((held) => held.belongsTo(callers))) return Promise.resolve()
    const kept = this.#kept
    if (kept === undefined) return call.ended
    return call.ended.then(() => (kept.isRunning() ? undefined : this.#within(WAIT_MS, kept.ended)))
  }

  async #run(call: CloseCall): Promise<void> {
    if (call.finishMs > 0) await this.#finish(call)
    this.#phase = 'keeping'
    this.#keeper.stopReading()
    this.#awaitReleases()
    // With `waitFor: 'work'`, a handle without a callback may be in use by any running function, so wait for
    // all of them.
    if (call.waitFor === 'work' && this.#unscoped.length > 0)
      void this.work.until(() => this.work.functionCount === 0)?.then(this.work.begin(FUNCTIONS, 'block'))
    const owners = [...this.#awaited, LOST_KEYS, FUNCTIONS]
    const hasToKeep =
      owners.some((owner) => this.work.isAwaited(owner)) || (call.waitMs > WAIT_MS && this.#recorded())
    await (hasToKeep ? this.#keep(call, this.#keeper.session()!) : this.end())
    this.#keeper.onClosed()
  }

  async #finish(call: CloseCall): Promise<void> {
    const { work } = this
    const { clock } = this.#ports
    if (call.cause === 'handledSignal') work.begin(call, 'block')
    this.#phase = 'finishing'
    this.#finishing.abort(new KeeperClosedError())
    const over = new AbortController()
    const limit = this.#within(call.finishMs, untilAborted(over.signal)).then(() => over.abort())
    if (call.cause === 'nestjs') void this.#refuseAfterWork()
    while (!over.signal.aborted) {
      // Pause, so that work between two locks can request its next lock. Under NestJS such requests are
      // refused and tests may fake the timers, so wait only for microtasks.
      await (call.cause === 'nestjs' ? afterMicrotasks() : pause(clock, 0))
      this.#awaitReleases()
      const own = this.#awaited.filter((held) => held.belongsTo(call.callers))
      const running =
        work.until(() => work.awaitedCount === own.filter((held) => work.isAwaited(held)).length) ??
        this.#keeper.session()?.answered((operation, isAwaited) => isAwaited && !isLateWithdrawal(operation))
      if (running === undefined) over.abort()
      else await Promise.race([running, limit])
    }
  }

  /**
   * Runs the `keeping` phase, and resolves when `close()` may return. The session may outlive that, until the
   * remaining claims are released.
   */
  async #keep(call: CloseCall, session: SessionShutdown): Promise<void> {
    const { waitMs, callers } = call
    const handles = this.#awaited
    const owners = [...handles, LOST_KEYS, FUNCTIONS]
    const others =
      callers.length === 0 ? owners : [...handles.filter((held) => !held.belongsTo(callers)), LOST_KEYS]
    session.abort()
    this.#abortSignals(new KeeperClosedError())
    // Waits for the work to end, and then for the cluster to record its outcome, such as the result of
    // `once()`.
    const recordedAfter = async (ending: Promise<unknown> | undefined, limitMs: number): Promise<void> => {
      await ending
      await afterMicrotasks()
      await this.#within(limitMs, this.#recorded())
    }
    const lastMs = Math.max(waitMs, session.connectTimeoutMs)
    const ended = recordedAfter(this.#untilKeptEnough(owners, waitMs), lastMs).then(async () => {
      if (this.#awaited.length === 0) return await this.end()
      await this.#within(lastMs, session.answered())
      session.abandon()
      await this.end()
    })
    await this.#within(waitMs, recordedAfter(this.work.ended(others), waitMs))
    const isRunning = (): boolean => owners.some((owner) => this.work.isAwaited(owner))
    if (!isRunning()) return await this.#within(WAIT_MS, ended)
    this.#kept = { isRunning, ended }
    this.#reportUnreleased()
    // Let the warning print on the next tick, because the program may exit as soon as `close()` resolves.
    await afterMicrotasks()
    await this.#within(WAIT_MS, session.answered())
    session.doze()
  }

  /**
   * Waits for the owners: without a limit while a callback or `await using` block runs, and otherwise for
   * `waitMs` plus `UNRELEASED_MS`.
   */
  async #untilKeptEnough(owners: readonly object[], waitMs: number): Promise<void> {
    const { work } = this
    await new Promise<void>((resolve) => {
      const timer = this.#ports.clock.after(waitMs + UNRELEASED_MS, resolve, true)
      void Promise.resolve(work.ended(owners)).then(() => resolve(timer.cancel()))
    })
    const isAtWork = (owner: object): boolean => work.isAwaited(owner) && work.runsUnder(owner)
    while (owners.some(isAtWork)) await work.ended(owners, isAtWork)
  }

  #reportUnreleased(): void {
    const names = this.#unscoped.flatMap((held) => (this.work.isAwaited(held) ? held.names : []))
    if (names.length === 0) return
    const effect =
      'The keeper renews that for up to five minutes while this process runs, and then lets it expire'
    const remedy =
      "release it before close() or at its signal, or give waitFor: 'work' if you hold it for life"
    const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : ''
    const message = `the keeper was closed, but the program has not released ${quote(names.slice(0, NAMES_SHOWN))}${more}. ${effect}; ${remedy}`
    this.#keeper.report(troubleReport('unreleased', names, message))
  }

  get #handles(): readonly HeldClaim[] {
    return this.#keeper.session()?.handles ?? []
  }

  get #awaited(): HeldClaim[] {
    return this.#handles.filter((held) => this.work.isAwaited(held))
  }

  /** The handles without a callback or `await using` block, which the program must release itself. */
  get #unscoped(): HeldClaim[] {
    return this.#handles.filter((held) => needsRelease(held) && !this.work.runsUnder(held))
  }

  #awaitReleases(): void {
    if (this.#call!.waitFor === 'work') return
    // A NestJS application leads until its signal is aborted, so waiting for a leadership would only delay
    // the shutdown.
    const skipsLeaders = this.#phase === 'finishing' && this.#call!.cause === 'nestjs'
    for (const held of this.#handles)
      if (needsRelease(held) && !(skipsLeaders && held.purpose === 'leadership')) held.beginWork('handle')
  }

  /** Resolves when all `finish` requests are answered. Returns undefined if there are none. */
  #recorded(): Promise<unknown> | undefined {
    return this.#keeper.session()?.answered(({ $case }) => $case === 'finish')
  }

  async #within(limitMs: number, promise: Promise<unknown> | undefined): Promise<void> {
    if (promise === undefined) return
    const settled = new AbortController()
    void promise.then(() => settled.abort())
    // Add a real-time limit, because a test may have stopped the clock's timers.
    const real = limitMs < 2 ** 31 ? this.#ports.realTimeout?.(Math.max(limitMs, WAIT_MS)) : undefined
    using over = new AnySignal(settled.signal, real)
    await pause(this.#ports.clock, limitMs, over.signal)
  }

  /** Whenever work ends, refuses the waiting claims that were admitted only because that work was running. */
  async #refuseAfterWork(): Promise<void> {
    while (this.#phase === 'finishing') {
      this.#refuseUnadmitted()
      await this.work.until((owner) => owner !== undefined)
    }
  }

  #refuseUnadmitted(): void {
    if (this.takesCalls) this.#keeper.session()?.refuseClaims(this.#admission())
  }

  #admission(): (claim: WantedClaim) => boolean {
    const isForRunningWork = this.#phase === 'finishing' && this.#call!.cause === 'nestjs'
    // A lock that is held without a callback has no async context to identify its holder's requests. While
    // one exists, admit all lock requests.
    const hasNoContext = (held: HeldClaim): boolean =>
      held.purpose === 'lock' && !held.isReleasing && !this.work.runsUnder(held, 'context')
    let admitsLocks: boolean | undefined
    return ({ purpose, origin }) => {
      if (purpose === 'strictKey' && this.#strictWork === 'refused') return false
      if (!isForRunningWork || origin?.some(({ isRunning }) => isRunning)) return true
      admitsLocks ??= this.#handles.some(hasNoContext)
      return purpose === 'lock' && admitsLocks
    }
  }

  #abortSignals(error: KeeperClosedError): void {
    this.#finishing.abort(error)
    this.#closed.abort(error)
  }
}

/** True if the program has yet to release this lock or leadership. Other kinds of claim end by themselves. */
function needsRelease({ purpose, isReleasing }: HeldClaim): boolean {
  return !isReleasing && (purpose === 'lock' || purpose === 'leadership')
}

/**
 * True if the request only withdraws a claim of a lost session, whose work never began. It is retried
 * throughout an outage, so waiting for it would keep an idle program running for all of `finishMs`.
 */
function isLateWithdrawal(operation: Operation): boolean {
  return operation.$case === 'finish' && operation.value.afterSession !== 0
}
