import { pause, untilAborted } from '../../platform/pause.js'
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

/** How long `close()` waits by default for the holders that it has told to stop, and then for the cluster. */
const WAIT_MS = 2_000
/** How long a closed keeper renews for a handle without scoped work. Its program may have forgotten it. */
const UNRELEASED_MS = 5 * 60_000
const NAMES_SHOWN = 10
/** Owns all functions that run under a lock, with `waitFor: 'work'`. */
const FUNCTIONS: object = {}

/**
 * A keeper passes through these in order, and skips those that have nothing to wait for. `close()` may resolve during `keeping`.
 *
 * | phase       | claims      | handles           | ends                                       |
 * | ----------- | ----------- | ----------------- | ------------------------------------------ |
 * | `open`      | are granted | live              | with `close()`                             |
 * | `finishing` | are granted | live              | when nothing runs or waits, or `finishMs`  |
 * | `keeping`   | are refused | aborted, and kept | when they are released, or abandoned       |
 * | `closing`   | are refused | cut off           | when the session has ended, or two seconds |
 */
export type ShutdownPhase = 'open' | 'finishing' | 'keeping' | 'closing'

/** The option of `close()` that says who has called it. It is registered, because the keeper may be of another copy of the client. */
export const CAUSE: unique symbol = Symbol.for('lockkeeper.shutdownCause')

export interface ShutdownOptions extends CloseOptions {
  /**
   * After a `handledSignal`, the program may have accepted requests that hold nothing yet, so `finishMs` ends early only after its own `close()`.
   * `nestjs` closes the keeper after modules that may have closed their pools, so it admits only the claims that running work needs.
   */
  readonly [CAUSE]?: 'signal' | 'handledSignal' | 'nestjs'
}

/** What a shutdown needs of its keeper. */
export interface ClosableKeeper {
  /** The newest session, which may be over. */
  session(): SessionShutdown | undefined
  stopReading(): void
  report(report: TroubleReport): void
  onClosed(): void
}

/** The first call of `close()`. */
interface CloseCall extends Required<CloseOptions> {
  readonly cause: ShutdownOptions[typeof CAUSE]
  /** See `callerTokens`. */
  readonly callers: readonly number[]
  readonly ended: Promise<void>
}

/** Owns the end of one keeper. It frees no lock, permit or leadership that the program has not released. */
export class Shutdown {
  readonly work = new RunningWork()
  readonly #ports: Ports
  readonly #keeper: ClosableKeeper
  readonly #finishing = new LazyAborter()
  readonly #closed = new LazyAborter()
  #phase: ShutdownPhase = 'open'
  #call: CloseCall | undefined
  /** Is defined if `close()` has resolved while names were kept. */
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

  /** Aborted, with a `KeeperClosedError`, when the keeper begins to close. No term of a leader and no scheduled run may start afterwards. */
  get finishing(): AbortSignal {
    return this.#finishing.signal
  }

  /** Aborted in the same way when the keeper takes no more calls. */
  get closed(): AbortSignal {
    return this.#closed.signal
  }

  /** See `Keeper.close()`. */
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
    // The listener of a signal has the context in which it was added, but is no part of that work.
    const callers = cause === undefined ? callerTokens() : []
    // It is set first, because the listeners of the aborted signals may use this keeper.
    this.#call = { ...settings, cause, callers, ended }
    settle(this.#run(this.#call))
    return ended
  }

  /** Ends the session, and so frees everything. The test kit also calls this at its teardown, after `close()`. */
  async end(): Promise<void> {
    if (this.#phase === 'closing') return await this.#keeper.session()?.closing?.ended
    this.#phase = 'closing'
    const error = new KeeperClosedError()
    const closing = this.#keeper.session()?.close(error)
    // This comes afterwards, so that waits end with the session instead of being cancelled one by one.
    this.#abortSignals(error)
    await closing
    this.#ports.connector.close()
  }

  admits(claim: WantedClaim): boolean {
    return (this.#phase === 'open' && this.#strictWork !== 'refused') || this.#admission()(claim)
  }

  /** From now on, a failure of strict work refuses all further strict work, because what that needs may have been closed. */
  expectFailures(): void {
    if (this.#strictWork === 'admitted') this.#strictWork = 'untilFailure'
  }

  onStrictWorkFailed(): void {
    if (this.#strictWork !== 'untilFailure') return
    this.#strictWork = 'refused'
    this.#refuseUnadmitted()
  }

  /** Work must not wait for its own end. After that end, a caller may be about to exit, so it waits for the release. */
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
    // With `waitFor: 'work'`, a function may use any other handle, also after it has given up its own lock.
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
      // Work that takes one lock after another holds nothing in between. NestJS would refuse the next one, and its tests may have faked the timers.
      await (call.cause === 'nestjs' ? afterMicrotasks() : pause(clock, 0))
      this.#awaitReleases()
      const own = this.#awaited.filter((held) => held.belongsTo(call.callers))
      const running =
        work.until(() => work.awaitedCount === own.filter((held) => work.isAwaited(held)).length) ??
        this.#keeper.session()?.answered((_, isAwaited) => isAwaited)
      if (running === undefined) over.abort()
      else await Promise.race([running, limit])
    }
  }

  /** Resolves when `close()` has waited for long enough. The session ends after the releases, however late they are. */
  async #keep(call: CloseCall, session: SessionShutdown): Promise<void> {
    const { waitMs, callers } = call
    const handles = this.#awaited
    const owners = [...handles, LOST_KEYS, FUNCTIONS]
    const others =
      callers.length === 0 ? owners : [...handles.filter((held) => !held.belongsTo(callers)), LOST_KEYS]
    session.abort()
    this.#abortSignals(new KeeperClosedError())
    // The work's last step, such as storing the result of `once`, is sent before the session ends.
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
    // A warning is printed in the next tick, and the program may exit when this resolves.
    await afterMicrotasks()
    await this.#within(WAIT_MS, session.answered())
    session.doze()
  }

  /** Scoped work has no limit. */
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

  /** The handles that only the program can release. */
  get #unscoped(): HeldClaim[] {
    return this.#handles.filter((held) => needsRelease(held) && !this.work.runsUnder(held))
  }

  #awaitReleases(): void {
    if (this.#call!.waitFor === 'work') return
    // An application leads until it is told to stop, so `finishMs` would only delay it.
    const skipsLeaders = this.#phase === 'finishing' && this.#call!.cause === 'nestjs'
    for (const held of this.#handles)
      if (needsRelease(held) && !(skipsLeaders && held.purpose === 'leadership')) held.beginWork('handle')
  }

  /** Resolves when the outcomes of work have their replies. Returns undefined if there are none. */
  #recorded(): Promise<unknown> | undefined {
    return this.#keeper.session()?.answered(({ $case }) => $case === 'finish')
  }

  async #within(limitMs: number, promise: Promise<unknown> | undefined): Promise<void> {
    if (promise === undefined) return
    const settled = new AbortController()
    void promise.then(() => settled.abort())
    // A test may have stopped the timers of the clock.
    const real = limitMs < 2 ** 31 ? this.#ports.realTimeout?.(Math.max(limitMs, WAIT_MS)) : undefined
    using over = new AnySignal(settled.signal, real)
    await pause(this.#ports.clock, limitMs, over.signal)
  }

  /** A claim may have been admitted only for work that then ends. */
  async #refuseAfterWork(): Promise<void> {
    while (this.#phase === 'finishing') {
      this.#refuseUnadmitted()
      await this.work.until((owner) => owner !== undefined)
    }
  }

  #refuseUnadmitted(): void {
    if (this.takesCalls) this.#keeper.session()?.refuseClaims(this.#admission())
  }

  /** Returns the verdict on claims at this moment. */
  #admission(): (claim: WantedClaim) => boolean {
    const isForRunningWork = this.#phase === 'finishing' && this.#call!.cause === 'nestjs'
    // The calls of a holder without a context cannot be told from those of others.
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

/** A close ends a membership, and `once` and schedules end their claims themselves. */
function needsRelease({ purpose, isReleasing }: HeldClaim): boolean {
  return !isReleasing && (purpose === 'lock' || purpose === 'leadership')
}
