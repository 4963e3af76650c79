import { pause } from '../../platform/pause.js'
import { KeeperClosedError } from '../errors.js'
import type { WantedClaim } from '../handles/claim-purpose.js'
import type { HeldClaim } from '../handles/held-claim.js'
import { callerTokens } from '../handles/lock-context.js'
import { LOST_KEYS, RunningWork } from '../handles/running-work.js'
import { toWholeMs } from '../options.js'
import type { Ports } from '../ports.js'
import type { SessionShutdown } from '../session/closing/session-shutdown.js'
import { AnySignal } from '../time/any-signal.js'
import { afterMicrotasks } from '../time/microtasks.js'
import type { CloseOptions } from './close-options.js'
import { LazyAborter } from './lazy-aborter.js'
import { POLICY, PROGRAM_POLICY, type ShutdownPolicy } from './policy.js'

/** How long `close()` waits by default for work that it has told to stop, and then for the cluster. */
const WAIT_MS = 2_000

/**
 * A keeper passes through these in order, and skips those that have nothing to wait for. `close()` may resolve during `keeping`.
 *
 * | phase       | claims               | handles                          | ends                                       |
 * | ----------- | -------------------- | -------------------------------- | ------------------------------------------ |
 * | `open`      | are granted          | live                             | with `close()`                             |
 * | `finishing` | as the policy admits | live                             | when nothing runs or waits, or `finishMs`  |
 * | `keeping`   | are refused          | aborted, and kept for their work | when that work has ended                   |
 * | `closing`   | are refused          | cut off                          | when the session has ended, or two seconds |
 */
export type ShutdownPhase = 'open' | 'finishing' | 'keeping' | 'closing'

export interface ShutdownOptions extends CloseOptions {
  readonly [POLICY]?: ShutdownPolicy
}

/** What a shutdown needs of its keeper. */
export interface ClosableKeeper {
  /** The newest session, which may be over. */
  session(): SessionShutdown | undefined
  stopReading(): void
  onClosed(): void
}

/** The first call of `close()`. */
interface CloseCall {
  readonly options: CloseOptions
  readonly policy: ShutdownPolicy
  /** See `callerTokens`. */
  readonly callers: readonly number[]
  readonly ended: Promise<void>
}

/** Owns the end of one keeper. */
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
    if (this.#call !== undefined) {
      this.work.release(this.#call)
      return this.#closeAgain(this.#call)
    }
    let finishMs: number
    try {
      finishMs = toWholeMs('finishMs', options?.finishMs ?? 0)
    } catch (error) {
      return Promise.reject(error)
    }
    let settle!: (running: Promise<void>) => void
    const ended = new Promise<void>((resolve) => {
      settle = resolve
    })
    const policy = options?.[POLICY] ?? PROGRAM_POLICY
    // The listener of a signal has the context in which it was added, but is no part of that work.
    const callers = policy === PROGRAM_POLICY ? callerTokens() : []
    // It is set first, because the listeners of the aborted signals may use this keeper.
    this.#call = { options: options ?? {}, policy, callers, ended }
    settle(this.#run(this.#call, finishMs))
    return ended
  }

  /** For a process that exits during the shutdown: see `Ports.sendAtExit`. */
  freeAtExit(): (() => boolean) | undefined {
    this.#countHandlesAsWork()
    const last = this.#keeper.session()?.lastRequests((held) => this.work.isAwaited(held)) ?? 'none'
    if (last === 'none') return undefined
    return last === 'must expire' ? () => false : this.#ports.sendAtExit?.(last)
  }

  admits(claim: WantedClaim): boolean {
    return (this.#phase === 'open' && this.#strictWork !== 'refused') || (this.#admission()?.(claim) ?? true)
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
  #closeAgain({ ended }: CloseCall): Promise<void> {
    const callers = callerTokens()
    if (this.#working.some((held) => this.#belongsTo(callers, held))) return Promise.resolve()
    if (this.#kept === undefined) return ended
    const { isRunning, ended: closed } = this.#kept
    return ended.then(() => (isRunning() ? undefined : this.#within(WAIT_MS, closed)))
  }

  async #run(call: CloseCall, finishMs: number): Promise<void> {
    if (finishMs > 0) await this.#finish(call, finishMs)
    this.#phase = 'keeping'
    this.#keeper.stopReading()
    const session = this.#keeper.session()
    this.#countHandlesAsWork()
    const working = this.#working
    const hasToKeep =
      working.length > 0 || this.work.isAwaited(LOST_KEYS) || (call.options.waitMs && session?.recorded())
    await (hasToKeep ? this.#keep(call, session!, working) : this.#end())
    await call.policy.beforeClosed()
    this.#keeper.onClosed()
  }

  async #end(): Promise<void> {
    this.#phase = 'closing'
    const error = new KeeperClosedError()
    const closing = this.#keeper.session()?.close(error)
    // Afterwards, so that waits end with the session instead of being cancelled one by one.
    this.#abortSignals(error)
    await closing
    this.#ports.connector.close()
  }

  async #finish(call: CloseCall, finishMs: number): Promise<void> {
    const { clock } = this.#ports
    // The program's own `close()` releases this owner.
    if (call.policy.awaitsProgram) this.work.begin(call, 'block')
    this.#phase = 'finishing'
    this.#finishing.abort(new KeeperClosedError())
    this.#refuseUnadmitted()
    const stopRefusing = this.#refuseAfterWork()
    const over = new AbortController()
    const limit = pause(clock, finishMs, over.signal).then(() => over.abort())
    while (!over.signal.aborted) {
      await call.policy.yieldToWork(clock)
      const session = this.#keeper.session()
      this.#countHandlesAsWork()
      const own = this.#working.filter((held) => this.#belongsTo(call.callers, held))
      const running = this.work.endedExcept(own) ?? session?.answered()
      if (running === undefined) over.abort()
      else await Promise.race([running, limit])
    }
    stopRefusing()
  }

  /** Resolves when `close()` has waited for long enough. The session ends after the work, however late that is. */
  async #keep(
    { options, callers }: CloseCall,
    session: SessionShutdown,
    working: HeldClaim[],
  ): Promise<void> {
    const { waitMs = WAIT_MS } = options
    // A block has no context, so the caller may be inside it. By default only one that listens is waited for.
    const mayStop = (held: HeldClaim): boolean =>
      options.waitMs !== undefined ||
      options.waitFor === 'release' ||
      held.isListenedTo ||
      held.takers.length > 0 ||
      this.work.runsUnder(held, 'context')
    const awaited = working.filter((held) => !this.#belongsTo(callers, held) && mayStop(held))
    session.keepOnly((held) => this.work.isAwaited(held))
    this.#abortSignals(new KeeperClosedError())
    // The work's last step, such as storing the result of `once`, is sent before the session ends.
    const recordedAfter = async (handles: readonly HeldClaim[], limitMs: number): Promise<void> => {
      await this.work.ended([...handles, LOST_KEYS])
      await afterMicrotasks()
      await this.#within(limitMs, this.#keeper.session()?.recorded())
    }
    const ended = recordedAfter(working, Math.max(waitMs, session.connectTimeoutMs)).then(() => this.#end())
    await this.#within(waitMs, recordedAfter(awaited, waitMs))
    const isRunning = (): boolean => [...working, LOST_KEYS].some((owner) => this.work.isAwaited(owner))
    if (!isRunning()) return await this.#within(WAIT_MS, ended)
    this.#kept = { isRunning, ended }
    await this.#within(WAIT_MS, session.settled())
    session.doze()
  }

  /** The handles under which work runs. */
  get #working(): HeldClaim[] {
    return this.#keeper.session()?.handles.filter((held) => this.work.isAwaited(held)) ?? []
  }

  /** True if the work under one of these tokens runs under this handle, or has taken it for its own use. */
  #belongsTo(callers: readonly number[], held: HeldClaim): boolean {
    const takers = this.work.runsUnder(held, 'context') ? [] : held.takers
    return [held, ...takers].some(({ token }) => callers.includes(token))
  }

  /** Work may use what it has taken until it ends, also after it has released or lost its own lock. */
  #countHandlesAsWork(): void {
    // Work under a lock of another keeper closes this one in order to free what it has taken.
    const closers = this.#working.length === 0 ? (this.#call?.callers ?? []) : []
    for (const held of this.#keeper.session()?.handles ?? [])
      if (this.#awaitsReleaseOf(held)) held.beginWork('block')
      else if (!this.work.isAwaited(held) && !held.isReleasing && !this.#belongsTo(closers, held))
        for (const taker of held.takers) taker.onEnd(held.beginWork('block'))
  }

  async #within(limitMs: number, promise: Promise<unknown> | undefined): Promise<void> {
    if (promise === undefined) return
    const settled = new AbortController()
    void promise.then(() => settled.abort())
    const usual = limitMs <= WAIT_MS ? this.#ports.realTimeout?.(WAIT_MS) : undefined
    using over = new AnySignal(settled.signal, usual)
    await pause(this.#ports.clock, limitMs, over.signal)
  }

  #awaitsReleaseOf({ purpose }: HeldClaim): boolean {
    return this.#call?.options.waitFor === 'release' && this.#call.policy.awaitsReleaseOf(purpose)
  }

  /** A claim may have been admitted only for work that then ends. Returns a function that stops this. */
  #refuseAfterWork(): () => void {
    let isDue = false
    return this.work.onEnd(() => {
      if (isDue) return
      isDue = true
      // The release that has ended the work is complete by then.
      void Promise.resolve().then(() => {
        isDue = false
        this.#refuseUnadmitted()
      })
    })
  }

  #refuseUnadmitted(): void {
    const admits = this.#admission()
    if (admits !== undefined && this.takesCalls) this.#keeper.session()?.refuseClaims(admits)
  }

  /** Returns the verdict on claims at this moment, or undefined if all are admitted. */
  #admission(): ((claim: WantedClaim) => boolean) | undefined {
    const admits = this.#phase === 'finishing' ? this.#call!.policy.admits : undefined
    const refusesStrictWork = this.#strictWork === 'refused'
    if (admits === undefined && !refusesStrictWork) return undefined
    let isAwaited: boolean | undefined
    const keeper = { awaitsLockWithoutContext: () => (isAwaited ??= this.#awaitsLockWithoutContext()) }
    return (claim) =>
      !(refusesStrictWork && claim.purpose === 'strictKey') && (admits?.(claim, keeper) ?? true)
  }

  #awaitsLockWithoutContext(): boolean {
    return (this.#keeper.session()?.handles ?? []).some(
      (held) =>
        held.purpose === 'lock' &&
        !held.isReleasing &&
        !this.work.runsUnder(held, 'context') &&
        (this.work.isAwaited(held) || this.#awaitsReleaseOf(held)),
    )
  }

  #abortSignals(error: KeeperClosedError): void {
    this.#finishing.abort(error)
    this.#closed.abort(error)
  }
}
