import { pause } from '../../platform/pause.js'
import { KeeperClosedError } from '../errors.js'
import { toWholeMs } from '../options.js'
import type { Ports } from '../ports.js'
import type { WantedClaim } from '../primitives/claim-purpose.js'
import type { HeldClaim } from '../primitives/held.js'
import type { CloseOptions } from './close-options.js'
import { LazyAborter } from './lazy-aborter.js'
import { POLICY, PROGRAM_POLICY, type ShutdownPolicy } from './policy.js'
import { RunningWork } from './running-work.js'
import type { SessionShutdown } from './session-shutdown.js'

/**
 * A keeper passes through these in order, and skips those that have no time.
 *
 * | phase       | claims                  | handles                           | ends                                        |
 * | ----------- | ----------------------- | --------------------------------- | ------------------------------------------- |
 * | `open`      | are granted             | live                              | with `close()`                              |
 * | `finishing` | as the policy admits    | live                              | when nothing runs or waits, or `finishMs`   |
 * | `keeping`   | are refused             | aborted, and kept for their work  | when that work has ended, or `waitMs`       |
 * | `closing`   | are refused             | cut off                           | when the session has ended, or two seconds  |
 * | `closed`    | are refused             |                                   |                                             |
 */
export type ShutdownPhase = 'open' | 'finishing' | 'keeping' | 'closing' | 'closed'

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
      return this.#call.ended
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
    // It is set first, because the listeners of the aborted signals may use this keeper.
    this.#call = { options: options ?? {}, policy: options?.[POLICY] ?? PROGRAM_POLICY, ended }
    settle(this.#run(this.#call, finishMs))
    return ended
  }

  /** For a process that exits during the shutdown: see `Ports.sendAtExit`. */
  freeAtExit(): (() => boolean) | undefined {
    const last = this.#keeper.session()?.lastRequests() ?? 'is over'
    if (last === 'is over') return undefined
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

  async #run(call: CloseCall, finishMs: number): Promise<void> {
    if (finishMs > 0) await this.#finish(call, finishMs)
    const { waitMs } = call.options
    this.#phase = waitMs ? 'keeping' : 'closing'
    this.#keeper.stopReading()
    const error = new KeeperClosedError()
    if (waitMs) await this.#keep(call, waitMs, error)
    this.#phase = 'closing'
    const closing = this.#keeper.session()?.close(error)
    // Afterwards, so that waits end with the session instead of being cancelled one by one.
    this.#abortSignals(error)
    await closing
    this.#ports.connector.close()
    await call.policy.beforeClosed()
    this.#phase = 'closed'
    this.#keeper.onClosed()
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
      for (const held of session?.handles ?? []) if (this.#awaitsReleaseOf(held)) held.beginWork('block')
      const running = this.work.ended() ?? session?.answered()
      if (running === undefined) over.abort()
      else await Promise.race([running, limit])
    }
    stopRefusing()
  }

  async #keep({ policy }: CloseCall, waitMs: number, error: KeeperClosedError): Promise<void> {
    const { clock } = this.#ports
    const session = this.#keeper.session()
    const handles = session?.keepClaims() ?? []
    this.#abortSignals(error)
    for (const held of handles) if (this.#awaitsReleaseOf(held)) held.beginWork('block')
    const ended = new AbortController()
    // The work's last step, such as storing the result of `once`, is sent before the session ends.
    void Promise.resolve(this.work.ended(handles))
      .then(() => policy.yieldToWork(clock))
      .then(() => session?.recorded())
      .then(() => ended.abort())
    await pause(clock, waitMs, ended.signal)
    if (!ended.signal.aborted)
      warnOfRunningWork(
        waitMs,
        handles.some((held) => this.work.isAwaited(held)),
      )
  }

  #awaitsReleaseOf({ purpose }: HeldClaim): boolean {
    const { options, policy } = this.#call!
    return options.waitFor === 'release' && policy.awaitsReleaseOf(purpose)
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

/** @param isRunning false if only the outcome of work that has ended is left to record */
function warnOfRunningWork(waitMs: number, isRunning: boolean): void {
  const [message, detail] = isRunning
    ? [
        `work still runs ${waitMs} ms after its signal was aborted, and its locks are released now`,
        'Stop the work at lock.signal, or raise waitMs.',
      ]
    : [
        `the cluster has not confirmed the end of the work of once within ${waitMs} ms, so its outcome may stay unknown`,
        'See "lockkeeper locks --unknown".',
      ]
  process.emitWarning(message, { code: 'LOCKKEEPER_WORK_STILL_RUNS', detail })
}
