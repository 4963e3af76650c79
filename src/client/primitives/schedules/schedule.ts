import { callSafely } from '../../call-safely.js'
import { RefusedError } from '../../errors.js'
import { toAcquireRequest } from '../../handles/claim-options.js'
import { assertKnown } from '../../known-options.js'
import { KEPT_MS_MAX, toKeptMs, toWholeMs } from '../../options.js'
import { AnySignal } from '../../time/any-signal.js'
import type { Duration } from '../../time/durations.js'
import type { ClientContext } from '../context.js'
import { repeat } from '../repeat.js'
import { ClientCronTimes } from './cron-times.js'
import { CronTurns } from './cron-turns.js'
import { PeriodTurns } from './period-turns.js'
import type { ScheduleNames } from './schedule-names.js'
import { ScheduledJob, type ScheduledRun } from './scheduled-job.js'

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
  /**
   * True by default: a run that a crash, a lost session or a shutdown interrupts is reported, and is repeated only if it throws a
   * `NotDoneError`. With false, another host starts it again.
   */
  readonly strict?: boolean
  /** Shown to operators: which client this is. */
  readonly label?: string
  /** Shown to other clients, with the claim of this host. */
  readonly data?: string
  /** Gets the errors of runs, lost claims, overruns, outages, and the reason for each run that is skipped or held up. The schedule goes on. */
  readonly onError: (error: unknown) => void
}

const SCHEDULE_OPTIONS = {
  every: true,
  cron: true,
  timeZone: true,
  atMost: true,
  atLeast: true,
  whenLate: true,
  strict: true,
  label: true,
  data: true,
  onError: true,
} as const

/** Runs something on one of all hosts with the same schedule. A run holds the lock on the name. */
export class Schedule implements AsyncDisposable {
  readonly name: string
  readonly #stopping = new AbortController()
  readonly #ended: Promise<void>

  /** Starts at once. @throws RefusedError `INVALID` for invalid options */
  constructor(
    context: ClientContext,
    names: ScheduleNames,
    name: string,
    options: ScheduleOptions,
    work: (run: ScheduledRun) => unknown,
  ) {
    assertKnown(options, SCHEDULE_OPTIONS)
    const { atMost, atLeast = 0, label = '', data = '', whenLate = 'skip', strict = true } = options
    this.name = name
    const times = timesOf(options, context.wallMs())
    const atMostMs = atMost === undefined ? undefined : toKeptMs('atMost', atMost)
    if (whenLate !== 'skip' && whenLate !== 'queue')
      throw new RefusedError('INVALID', `whenLate is '${whenLate}'; give 'skip' or 'queue'`)
    if (typeof strict !== 'boolean') throw new RefusedError('INVALID', 'strict must be true or false')
    if (typeof options.onError !== 'function')
      throw new RefusedError('INVALID', 'onError is missing; give a function that gets the errors of runs')
    const atLeastMs = toWholeMs('atLeast', atLeast)
    // A period has no record, so only the lock delay keeps another host from repeating a run whose host is lost.
    const lockDelayMs = Math.max(atLeastMs, strict && typeof times === 'number' ? times : 0)
    const request = toAcquireRequest(name, { label, data }, { minHoldMs: atLeastMs, lockDelayMs })
    this.#stopping.signal.addEventListener(
      'abort',
      names.add(name, typeof times === 'number' ? undefined : times),
    )
    const report = (error: unknown): void => callSafely(() => options.onError(error))
    const over = new AnySignal(this.#stopping.signal, context.shutdown.finishing)
    const job = new ScheduledJob(context, name, {
      request,
      atMostMs,
      periodMs: () => periodMsOf(times, context.wallMs()),
      whenLate,
      isStrict: strict,
      work,
      report,
      over: over.signal,
    })
    const turns = typeof times === 'number' ? new PeriodTurns(job, times) : new CronTurns(job, times, names)
    // One run at a time here, even if the work ignores that its signal was aborted.
    const step = (): Promise<void> => turns.step().finally(() => job.working)
    this.#ended = repeat(context, over.signal, step, report).finally(() => over[Symbol.dispose]())
  }

  /** No further run starts here. Resolves when the run in progress has ended. Repeated calls wait for the same run. Never rejects. */
  stop(): Promise<void> {
    this.#stopping.abort()
    return this.#ended
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }
}

function periodMsOf(times: number | ClientCronTimes, wallMs: number): number {
  return typeof times === 'number' ? times : Math.min(times.after(wallMs) - wallMs, KEPT_MS_MAX)
}

/** The period in ms, or the times of day. */
function timesOf({ every, cron, timeZone }: ScheduleOptions, wallMs: number): number | ClientCronTimes {
  if (cron !== undefined && every === undefined) return new ClientCronTimes(cron, timeZone ?? 'UTC', wallMs)
  if (every !== undefined && cron === undefined && timeZone === undefined) return toKeptMs('every', every)
  throw new RefusedError('INVALID', 'a schedule takes either every, or cron with an optional timeZone')
}
