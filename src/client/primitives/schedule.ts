import type { AcquireRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { AnySignal } from '../any-signal.js'
import type { Duration } from '../durations.js'
import { KeeperClosedError, LockLostError, RefusedError, ScheduleOverrunError } from '../errors.js'
import { assertKnown } from '../known-options.js'
import { type CurrentLock, runInLockContext } from '../lock-context.js'
import { toKeptMs, toWholeMs } from '../options.js'
import { pause } from '../pause.js'
import { backoffMs } from '../session/backoff.js'
import type { ClientContext } from '../session/context.js'
import { toAcquireRequest } from './claim-options.js'
import { CronTimes } from './cron-times.js'
import { callSafely, HeldClaim } from './held.js'
import { once } from './once.js'

export interface ScheduleOptions {
  /** From the start of one run to the start of the next; up to 31 days. Give this or `cron`. */
  readonly every?: Duration
  /** The times of the runs, such as '0 2 * * *'. With six fields, the first is the second. */
  readonly cron?: string
  /** Of `cron`, such as 'Europe/Berlin'. 'UTC' by default, so that all hosts agree. */
  readonly timeZone?: string
  /** After this time the run's signal is aborted, and another host may run. By default a run may take any time. */
  readonly atMost?: Duration
  /**
   * For this long after the start of a run nobody starts another one, even if its host is lost. 0 by default. If the host is lost, the time
   * starts again when the cluster notices that.
   */
  readonly atLeast?: Duration
  /** After a run that lasted beyond the time of the next one: `skip`, by default, waits for the time after that; `queue` runs at once. */
  readonly whenLate?: 'skip' | 'queue'
  /** Shown to operators: which client this is. */
  readonly label?: string
  /** Shown to other clients, with the claim of this host. */
  readonly data?: string
  /** Gets the errors of runs, lost claims, overruns, and the reasons why this host could not wait for its turn. It keeps trying. */
  readonly onError: (error: unknown) => void
}

/** One run. `signal` is aborted when the claim is lost, and when the run has taken too long. */
export type ScheduledRun = CurrentLock

const RETRY_FIRST_MS = 100
const RETRY_MAX_MS = 10_000
/** The wall clock may be set while a host waits for a time of day. */
const CHECK_WALL_CLOCK_MS = 60_000
/** A run that could not start at its time starts up to this much later, unless the next one is due. */
const LATE_MS_MAX = 60 * 60_000
/** How much the wall clocks of the hosts may differ. */
const SKEW_MS_MAX = 10 * 60_000

const SCHEDULE_OPTIONS = {
  every: true,
  cron: true,
  timeZone: true,
  atMost: true,
  atLeast: true,
  whenLate: true,
  label: true,
  data: true,
  onError: true,
} as const

/**
 * Runs something on one of all hosts with the same schedule. A run holds the lock on the name.
 *
 * A period needs no wall clock: all hosts wait in the queue of the name, the one that is granted runs, and then the name is in
 * cooldown until the period is over. With `cron`, each time is work that is done once, with the key `name@time`: a host whose
 * clock is behind finds it done.
 */
export class Schedule implements AsyncDisposable {
  readonly name: string
  readonly #context: ClientContext
  readonly #options: ScheduleOptions
  readonly #work: (run: ScheduledRun) => unknown
  readonly #stopping = new AbortController()
  /** Stopped, or the keeper is closed. */
  readonly #over: AnySignal
  readonly #request: AcquireRequest
  readonly #atMostMs: number | undefined
  readonly #ended: Promise<void>
  /** The newest run. Never rejects. */
  #working: Promise<void> | undefined
  /** The newest time of `cron` for which this host has started a run. */
  #startedMs: number | undefined

  /** Starts at once. @throws RefusedError `INVALID` for invalid options */
  constructor(
    context: ClientContext,
    name: string,
    options: ScheduleOptions,
    work: (run: ScheduledRun) => unknown,
  ) {
    assertKnown(options, SCHEDULE_OPTIONS)
    const { atMost, atLeast = 0, label = '', data = '', whenLate = 'skip' } = options
    this.#context = context
    this.name = name
    this.#options = options
    this.#work = work
    const times = timesOf(options, context.wallMs())
    this.#atMostMs = atMost === undefined ? undefined : toKeptMs('atMost', atMost)
    if (whenLate !== 'skip' && whenLate !== 'queue')
      throw new RefusedError('INVALID', `whenLate is '${whenLate}'; give 'skip' or 'queue'`)
    if (typeof options.onError !== 'function')
      throw new RefusedError('INVALID', 'onError is missing; give a function that gets the errors of runs')
    const atLeastMs = toWholeMs('atLeast', atLeast)
    this.#request = toAcquireRequest(name, { label, data }, { minHoldMs: atLeastMs, lockDelayMs: atLeastMs })
    this.#over = new AnySignal(this.#stopping.signal, context.closed)
    this.#ended = this.#repeat(
      typeof times === 'number' ? () => this.#runPeriod(times) : this.#cronStep(times),
    )
  }

  /** No further run starts here. Resolves when the run in progress has ended. Repeated calls wait for the same run. Never rejects. */
  stop(): Promise<void> {
    this.#stopping.abort()
    return this.#ended
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  async #repeat(step: () => Promise<void>): Promise<void> {
    using over = this.#over
    const { signal } = over
    for (let failures = 0; !signal.aborted; ) {
      try {
        await step()
        failures = 0
      } catch (error) {
        if (error === signal.reason || error instanceof KeeperClosedError) return
        this.#report(error)
        const { clock, random } = this.#context
        await pause(clock, backoffMs(failures++, RETRY_FIRST_MS, RETRY_MAX_MS, random), signal)
      } finally {
        // One run at a time here, even if the work ignores that its signal was aborted.
        await this.#working
      }
    }
  }

  async #runPeriod(everyMs: number): Promise<void> {
    const outcome = await this.#context.acquire(HeldClaim, this.#request, { signal: this.#over.signal })
    if (outcome.kind === 'held') await this.#run(outcome.held, (tookMs) => this.#cooldownMs(everyMs, tookMs))
  }

  /** Each step waits for a while, or handles the time that is due. If it fails, that time stays due. */
  #cronStep(times: CronTimes): () => Promise<void> {
    const { clock, wallMs } = this.#context
    let dueMs = times.after(wallMs())
    return async () => {
      const nowMs = wallMs()
      if (nowMs < dueMs)
        return await pause(clock, Math.min(dueMs - nowMs, CHECK_WALL_CLOCK_MS), this.#over.signal)
      dueMs = times.latest(dueMs, nowMs)
      const lateMsMax = Math.min(times.after(dueMs) - dueMs, LATE_MS_MAX)
      if (nowMs - dueMs < lateMsMax) await this.#runOnce(dueMs, lateMsMax + SKEW_MS_MAX)
      await this.#working
      dueMs = times.after(this.#options.whenLate === 'queue' ? dueMs : Math.max(dueMs, wallMs()))
    }
  }

  /** @param ttl for how long another host may still try the same time, in ms */
  async #runOnce(dueMs: number, ttl: number): Promise<void> {
    const { signal } = this.#over
    const ifAvailable = this.#options.whenLate !== 'queue'
    const request = { ...this.#request, ifAvailable }
    const run = async (): Promise<void> => {
      // The run has ended here, but the cluster has yet to record that.
      if (this.#startedMs === dueMs) return
      const outcome = await this.#context.acquire(HeldClaim, request, { signal, ifAvailable })
      if (outcome.kind !== 'held') return
      this.#startedMs = dueMs
      await this.#run(outcome.held, () => 0)
    }
    const key = `${this.name}@${new Date(dueMs).toISOString()}`
    await once(this.#context, key, run, { ttl, label: request.label, signal })
  }

  /** Resolves when the name is released. After an overrun, the work may still be running then. */
  async #run(held: HeldClaim, cooldownAfter: (tookMs: number) => number): Promise<void> {
    const { clock } = this.#context
    const sinceMs = clock.nowMs()
    const overrun = new AbortController()
    const signal = AbortSignal.any([held.signal, overrun.signal])
    const run = {
      name: held.name,
      names: held.names,
      token: held.token,
      signal,
      assertHeld: () => held.assertHeld(),
    }
    this.#working = this.#runWork(run)
    await this.#atMost(this.#working, overrun)
    const cooldownMs = cooldownAfter(clock.nowMs() - sinceMs)
    const outcome = await held.release({ cooldownMs }).catch(async (error: unknown) => {
      // Without a cooldown, the name is held until the period is over, so that nobody runs earlier.
      this.#report(error)
      await pause(clock, cooldownMs, this.#over.signal)
      return await held.release()
    })
    if (outcome === 'lost' && !held.signal.aborted)
      this.#report(LockLostError.of(held, 'before the end of its run was confirmed'))
  }

  /** Reports what the work throws, and the loss of its claim. */
  async #runWork(run: ScheduledRun): Promise<void> {
    const onAbort = (): void => this.#report(run.signal.reason)
    run.signal.addEventListener('abort', onAbort)
    try {
      await runInLockContext(run, this.#work)
    } catch (error) {
      if (error !== run.signal.reason) this.#report(error)
    } finally {
      run.signal.removeEventListener('abort', onAbort)
    }
  }

  /** Resolves when the run has ended, or has taken too long. */
  #atMost(working: Promise<void>, overrun: AbortController): Promise<void> {
    const atMostMs = this.#atMostMs
    if (atMostMs === undefined) return working
    return new Promise((resolve) => {
      const timer = this.#context.clock.after(atMostMs, () => {
        overrun.abort(new ScheduleOverrunError(this.name, atMostMs))
        resolve()
      })
      working.then(() => {
        timer.cancel()
        resolve()
      })
    })
  }

  /** Until the end of the period that began with the grant; if several have passed, of the last one. */
  #cooldownMs(everyMs: number, tookMs: number): number {
    const leftMs = everyMs - (tookMs % everyMs)
    return Math.ceil(tookMs >= everyMs && this.#options.whenLate === 'queue' ? 0 : leftMs)
  }

  #report(error: unknown): void {
    callSafely(() => this.#options.onError(error))
  }
}

/** The period in ms, or the times of day. */
function timesOf({ every, cron, timeZone }: ScheduleOptions, wallMs: number): number | CronTimes {
  if (cron !== undefined && every === undefined) return new CronTimes(cron, timeZone ?? 'UTC', wallMs)
  if (every !== undefined && cron === undefined && timeZone === undefined) return toKeptMs('every', every)
  throw new RefusedError('INVALID', 'a schedule takes either every, or cron with an optional timeZone')
}
