import { pause, untilAborted } from '../../../platform/pause.js'
import type { AcquireRequest } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import {
  KeeperClosedError,
  LockLostError,
  quote,
  RefusedError,
  ScheduleMissedError,
  ScheduleOverrunError,
} from '../../errors.js'
import { releaseWithCooldown } from '../../handles/cooldown.js'
import { HeldClaim } from '../../handles/held-claim.js'
import { type CurrentLock, runInLockContext, toCurrentLock } from '../../handles/lock-context.js'
import { thrownByWork, withOutcome } from '../../outcome.js'
import type { NameInfo } from '../../reading/info.js'
import { roughly, troubleReport } from '../../reports/report.js'
import { AnySignal } from '../../time/any-signal.js'
import { atGrowingIntervals } from '../../time/cadence.js'
import { heldOf } from '../acquire.js'
import type { ClientContext } from '../context.js'
import { acceptDeclaration } from '../once/not-done.js'
import { hasGivenUp, isAbort, isClosed } from '../repeat.js'

/** One run. `signal` is aborted when the claim is lost, and when the run has taken too long. */
export type ScheduledRun = CurrentLock & {
  /**
   * The time of `cron` that this run is for. It is the same if the run starts late or is repeated, on any host, so it can be part of a key of
   * `once`. A run that makes up for several missed times has the latest. Undefined with `every`.
   */
  readonly due?: Date
}

export interface JobSettings {
  readonly request: AcquireRequest
  readonly atMostMs: number | undefined
  /** The time from a run that starts now until the next one. */
  readonly periodMs: () => number
  readonly whenLate: 'skip' | 'queue'
  readonly isStrict: boolean
  readonly work: (run: ScheduledRun) => unknown
  /** Never throws. */
  readonly report: (error: unknown) => void
  /** Aborted when the schedule is stopped, or the keeper begins to close. */
  readonly over: AbortSignal
}

/** The work may give up because its session was lost or its keeper is closing. The run is then `stillDue` if it may be repeated, and otherwise `cutShort`. */
type RunEnd = 'returned' | 'failed' | 'stillDue' | 'cutShort'

/** A host that waits for its turn reads the state of the name after this long, and then once per period, within these bounds. */
const LOOK_MS = { first: 1_000, min: 10_000, max: 60 * 60_000 } as const

/** The work of a schedule, and the lock under which it runs. What is due when, `PeriodTurns` and `CronTurns` decide. */
export class ScheduledJob {
  readonly context: ClientContext
  readonly name: string
  readonly settings: JobSettings
  /** The work of the newest run, which may ignore that its signal was aborted. Never rejects. */
  working: Promise<unknown> | undefined

  constructor(context: ClientContext, name: string, settings: JobSettings) {
    this.context = context
    this.name = name
    this.settings = settings
  }

  /** Waits in the queue of the name. Reports a suspension, and a cooldown that is too long to come from this schedule. */
  async wait(periodMs: number): Promise<HeldClaim> {
    const { over } = this.settings
    const usualHoldMs = Math.max(this.settings.periodMs(), this.settings.request.minHoldMs)
    const request = { ...this.settings.request, usualHoldMs }
    const decided = new AbortController()
    using waiting = new AnySignal(over, decided.signal)
    void this.#reportObstacles(periodMs, waiting.signal)
    try {
      return heldOf(await this.context.acquire(HeldClaim, request, { signal: over }))!
    } finally {
      decided.abort()
    }
  }

  /** Resolves with the lock if it is free, and otherwise with why it is not. */
  async take(): Promise<HeldClaim | string> {
    const request = { ...this.settings.request, ifAvailable: true }
    const waiting = { signal: this.settings.over, ifAvailable: true }
    const held = heldOf(await this.context.acquire(HeldClaim, request, waiting))
    if (held !== null) return held
    // A client may be allowed to acquire a name, but not to read it.
    const state = await this.context.get(this.name).catch(() => undefined)
    return (state && obstacleIn(state, 0)) ?? `its lock is taken; give whenLate: 'queue' to wait for it`
  }

  /**
   * Runs the work and releases the lock. After an overrun, the work may still be running then. `isCutShort` says that the session was
   * lost before the cluster confirmed the release, and so perhaps its cooldown.
   */
  async run(
    held: HeldClaim,
    cooldownMs: () => number,
    due?: Date,
  ): Promise<{ readonly end: RunEnd; readonly isCutShort: boolean }> {
    const overrun = new AbortController()
    // It ends with the release below, also after an overrun.
    using _work = { [Symbol.dispose]: held.beginWork('context') }
    const end = await this.#atMost(held, overrun, () => {
      const working = this.#work(held, AbortSignal.any([held.signal, overrun.signal]), due)
      this.working = working
      void this.#reportSkippedRuns(working, overrun.signal)
      return working
    })
    const isLossReported = held.signal.aborted
    if (await this.release(held, end === 'stillDue' ? 0 : cooldownMs())) return { end, isCutShort: false }
    if (!isLossReported && !this.context.shutdown.closed.aborted && end === 'returned')
      this.settings.report(
        LockLostError.afterWork(held, 'before the end of its run was confirmed', undefined),
      )
    return { end, isCutShort: hasLostSession(held) }
  }

  /** Resolves with false if the lock was lost. */
  async release(held: HeldClaim, cooldownMs: number): Promise<boolean> {
    const keep = (refusal: unknown): Promise<void> => {
      this.settings.report(refusal)
      return pause(this.context.clock, cooldownMs, this.settings.over)
    }
    const outcome = await releaseWithCooldown(cooldownMs, (ms) => held.release({ cooldownMs: ms }), keep)
    return outcome === 'released'
  }

  /** Reports what the work throws, and the loss of its claim. */
  async #work(held: HeldClaim, signal: AbortSignal, due: Date | undefined): Promise<RunEnd> {
    const { work, report, isStrict } = this.settings
    const next = isStrict
      ? 'another host repeats it only if it throws a NotDoneError'
      : 'if it gives up or its process ends, another host repeats it'
    const closing = `a run of ${quote([this.name])} was aborted, because its keeper is closing; ${next}`
    const onAbort = (): void =>
      report(withOutcome(isClosed(signal) ? new KeeperClosedError(closing) : signal.reason, 'unknown'))
    signal.addEventListener('abort', onAbort)
    try {
      await runInLockContext({ ...toCurrentLock(held, signal), ...(due && { due }) }, work)
      return 'returned'
    } catch (error) {
      const isInterrupted = hasGivenUp(error, signal) && (isClosed(signal) || hasLostSession(held))
      const mayRepeat = !isStrict || acceptDeclaration(error)
      if (!isAbort(error, signal)) report(thrownByWork(error))
      return isInterrupted ? (mayRepeat ? 'stillDue' : 'cutShort') : 'failed'
    } finally {
      signal.removeEventListener('abort', onAbort)
    }
  }

  /** Resolves when the run has ended, or has taken too long. The time begins before the run, whose first step may block. */
  #atMost(held: HeldClaim, overrun: AbortController, run: () => Promise<RunEnd>): Promise<RunEnd> {
    const { atMostMs } = this.settings
    if (atMostMs === undefined) return run()
    return new Promise((resolve) => {
      const limit = held.startLimit(atMostMs, () => {
        limit.cancel()
        overrun.abort(new ScheduleOverrunError(this.name, atMostMs))
        resolve('failed')
      })
      void run().then((end) => {
        limit.cancel()
        resolve(end)
      })
    })
  }

  /**
   * A host has one run at a time, so a run that hangs stops its schedule there. That is an error after `atMost`, and otherwise only a report,
   * because a run may then take any time. This ends with the run, or with the schedule. Never rejects.
   */
  async #reportSkippedRuns(working: Promise<unknown>, overrun: AbortSignal): Promise<void> {
    const { context, name, settings } = this
    const ended = new AbortController()
    void working.then(() => ended.abort())
    using running = new AnySignal(ended.signal, settings.over)
    const firstMs = Math.max(settings.periodMs(), settings.atMostMs ?? 0) + context.ttlMs
    using _reports = atGrowingIntervals(context.clock, firstMs, (tookMs) => {
      const cause = `the run before it still runs here after ${roughly(tookMs)}`
      const remedy = overrun.aborted
        ? 'stop the work at its signal, or restart this process'
        : 'give atMost if it hangs'
      const error = new ScheduleMissedError(name, undefined, `${cause}; ${remedy}`)
      if (overrun.aborted) settings.report(error)
      context.report(troubleReport('skippedRun', [name], error.message))
    })
    await untilAborted(running.signal)
  }

  /** Reports each obstacle once. Never rejects. */
  async #reportObstacles(periodMs: number, waiting: AbortSignal): Promise<void> {
    const { clock } = this.context
    const cooldownMsMax = Math.max(periodMs, this.settings.request.minHoldMs)
    let isReported = false
    await pause(clock, LOOK_MS.first, waiting)
    while (!waiting.aborted) {
      try {
        const obstacle = obstacleIn(await this.context.get(this.name), cooldownMsMax)
        if (obstacle !== undefined && !isReported && !waiting.aborted)
          this.settings.report(new ScheduleMissedError(this.name, undefined, obstacle))
        isReported = obstacle !== undefined
      } catch (error) {
        // This client may not read the name. An outage is reported by the wait itself.
        if (error instanceof RefusedError) return
      }
      await pause(clock, Math.min(Math.max(periodMs, LOOK_MS.min), LOOK_MS.max), waiting)
    }
  }
}

/** A schedule never ends a cooldown by itself: it cannot tell an earlier period from `atLeast` or from the decision of an operator. */
function obstacleIn(
  { name, suspension, cooldownLeftMs }: NameInfo,
  cooldownMsMax: number,
): string | undefined {
  const argument = `'${name.replaceAll("'", "'\\''")}'`
  if (suspension !== undefined) return `its name is suspended; end that with: lockkeeper resume ${argument}`
  if (cooldownLeftMs <= cooldownMsMax) return undefined
  const cause = `its name is in cooldown for another ${cooldownLeftMs} ms, as after a run with a longer every or atLeast`
  return `${cause}; wait, or end the cooldown with: lockkeeper lock --steal ${argument} -- true`
}

/** False if the lock was taken by force: whoever did that wants the run neither repeated nor recorded. */
function hasLostSession({ signal: { reason } }: HeldClaim): boolean {
  return reason instanceof LockLostError && reason.note === undefined
}
