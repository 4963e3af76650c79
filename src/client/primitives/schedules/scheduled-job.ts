import { untilAborted } from '../../../platform/pause.js'
import { KeeperClosedError, LockLostError, quote, ScheduleOverrunError } from '../../errors.js'
import { type CurrentLock, runInLockContext, toCurrentLock } from '../../handles/lock-context.js'
import { mayHaveTakenEffect, thrownByWork, withOutcome } from '../../outcome.js'
import { troubleReport } from '../../reports/report.js'
import { AnySignal } from '../../time/any-signal.js'
import type { ClientContext } from '../context.js'
import { acceptDeclaration } from '../once/not-done.js'
import { isAbort, isClosed } from '../repeat.js'
import { type HostOffer, OfferedRun } from './offered-run.js'
import type { RunClaim } from './run-claim.js'
import { endAfter, failureOf, type RunEnd, SUCCESS } from './run-end.js'
import { reportSkippedRuns } from './skipped-runs.js'

/** One run. `signal` is aborted when the claim is lost, `atMost` has passed, or the keeper closes. */
export type ScheduledRun = CurrentLock & {
  /**
   * The cron time that this run is for. It stays the same if the run starts late or is repeated on any host,
   * so it can be part of a `once` key. A run that makes up for several missed times gets the latest.
   * Undefined with `every`.
   */
  readonly due?: Date
}

interface JobSettings {
  readonly offer: HostOffer
  readonly atMostMs: number | undefined
  readonly work: (run: ScheduledRun) => unknown
  readonly report: (error: unknown) => void
  /** Aborted when the schedule is stopped, or the keeper begins to close. */
  readonly over: AbortSignal
}

/** One host's part in a schedule. The cluster decides when a run is due, and which host gets it. */
export class ScheduledJob {
  readonly #context: ClientContext
  readonly #settings: JobSettings

  constructor(context: ClientContext, settings: JobSettings) {
    this.#context = context
    this.#settings = settings
  }

  /**
   * Offers a run, does the work and reports the outcome. Resolves only when the work has ended, even if the
   * work ignores its signal.
   */
  async runNext(): Promise<void> {
    const { offer, over, report } = this.#settings
    const run = new OfferedRun(this.#context, offer)
    const held = (await run.begin(over))!
    const endWork = held.beginWork('context')
    const overrun = new AbortController()
    const limit = this.#limit(held, overrun)
    const working = this.#work(held, AbortSignal.any([held.signal, overrun.signal]))
    void this.#reportSkippedRuns(held, working, overrun.signal)
    const end = await Promise.race([working, limit.reached])
    limit.cancel()
    const isLossReported = held.signal.aborted
    const finishing = run.finish(held, end)
    endWork()
    const isLost = (await finishing) === 'lost'
    if (isLost && !isLossReported && !this.#context.shutdown.closed.aborted && end === SUCCESS)
      report(LockLostError.afterWork(held, 'before the end of its run was confirmed', undefined))
    await working
    // Record the outcome before the next offer. If the schedule is stopped, the keeper finishes the
    // recording.
    await untilSettled(run.recorded, over)
  }

  /** Starts the `atMost` timer. Call this before the work, whose first step may block. */
  #limit(held: RunClaim, overrun: AbortController): { reached: Promise<RunEnd>; cancel(): void } {
    const { atMostMs } = this.#settings
    let cancel = (): void => undefined
    const reached = new Promise<RunEnd>((resolve) => {
      if (atMostMs === undefined) return
      const limit = held.startLimit(atMostMs, () => {
        limit.cancel()
        const error = new ScheduleOverrunError(held.name, atMostMs)
        resolve(failureOf(error))
        overrun.abort(error)
      })
      cancel = () => limit.cancel()
    })
    return { reached, cancel }
  }

  /** Runs the work, and reports its errors and the loss of its claim. Never rejects. */
  async #work(held: RunClaim, signal: AbortSignal): Promise<RunEnd> {
    const { work, report, offer } = this.#settings
    const next = offer.repeatable
      ? 'if it gives up or its process ends, another host repeats it'
      : 'another host repeats it only if it throws a NotDoneError'
    const closing = `a run of ${quote(held.names)} was aborted, because its keeper is closing; ${next}`
    const onAbort = (): void =>
      report(withOutcome(isClosed(signal) ? new KeeperClosedError(closing) : signal.reason, 'unknown'))
    signal.addEventListener('abort', onAbort)
    try {
      const due = held.dueMs !== undefined && { due: new Date(held.dueMs) }
      await runInLockContext({ ...toCurrentLock(held, signal), ...due }, work)
      return SUCCESS
    } catch (error) {
      return this.#reportError(error, held, signal)
    } finally {
      signal.removeEventListener('abort', onAbort)
    }
  }

  /** Reports an error of the work, and returns how the run ended. Never throws. */
  #reportError(error: unknown, held: RunClaim, signal: AbortSignal): RunEnd {
    const { report, offer } = this.#settings
    try {
      const isDeclared = acceptDeclaration(error) && !mayHaveTakenEffect(error)
      const end = endAfter(error, held, signal, isDeclared || offer.repeatable === true)
      if (!isAbort(error, signal)) report(isDeclared ? error : thrownByWork(error))
      return end
    } catch {
      // Reading the error's properties has thrown, because it is a proxy or has a getter.
      report(error)
      return failureOf(error)
    }
  }

  /**
   * Reports the runs that are skipped while this one continues. `onError` gets these reports only once
   * `atMost` has passed.
   */
  async #reportSkippedRuns(
    { name, dueMs }: RunClaim,
    working: Promise<unknown>,
    overrun: AbortSignal,
  ): Promise<void> {
    const context = this.#context
    const { offer, atMostMs, report, over } = this.#settings
    const remedy = (): string =>
      overrun.aborted ? 'stop the work at its signal, or restart this process' : 'give atMost if it hangs'
    using _reports = reportSkippedRuns(context, { offer, dueMs, quietMs: atMostMs, remedy }, (error) => {
      if (overrun.aborted) report(error)
      context.report(troubleReport('skippedRun', [name], error.message))
    })
    await untilSettled(working, over)
  }
}

/** Resolves when `promise` resolves or `signal` is aborted. It leaves no listener on the signal. */
export async function untilSettled(
  promise: Promise<unknown> | undefined,
  signal: AbortSignal,
): Promise<void> {
  const settled = new AbortController()
  void Promise.resolve(promise).then(() => settled.abort(true))
  using ended = new AnySignal(settled.signal, signal)
  await untilAborted(ended.signal)
}
