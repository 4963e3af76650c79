import { CronTimes } from '../../../platform/cron/cron-times.js'
import { InputError } from '../../../platform/input/input-error.js'
import { callSafely } from '../../call-safely.js'
import { RefusedError } from '../../errors.js'
import { assertKnown } from '../../known-options.js'
import { toKeptMs, toWholeMs } from '../../options.js'
import { AnySignal } from '../../time/any-signal.js'
import type { Duration } from '../../time/durations.js'
import type { ClientContext } from '../context.js'
import { repeat } from '../repeat.js'
import { type HostOffer, toOfferRequest } from './offered-run.js'
import type { NamedCron, ScheduleNames } from './schedule-names.js'
import { ScheduledJob, type ScheduledRun } from './scheduled-job.js'

export interface ScheduleOptions {
  /** The time from the start of one run to the start of the next; up to 31 days. Give this or `cron`. */
  readonly every?: Duration
  /** The times of the runs, such as '0 2 * * *'. With six fields, the first field gives the seconds. */
  readonly cron?: string
  /** The time zone of `cron`, such as 'Europe/Berlin'. It is 'UTC' by default, so that all hosts agree. */
  readonly timeZone?: string
  /**
   * After this time the run's signal is aborted, and another host may run. By default a run may take any
   * time.
   */
  readonly atMost?: Duration
  /**
   * No other run starts for this long after the start of a run, even if its host is lost; up to 31 days, and
   * 0 by default.
   */
  readonly atLeast?: Duration
  /**
   * What happens if a run lasts past the next run's time: `skip` (the default) skips that run, and `queue`
   * starts it as soon as possible.
   */
  readonly whenLate?: 'skip' | 'queue'
  /**
   * True by default: a run that is interrupted by a crash, a lost session or a shutdown is reported, and is
   * repeated only if it throws a `NotDoneError`. With false, another host restarts it.
   */
  readonly strict?: boolean
  /** Identifies this host to operators. The default is the keeper's label. */
  readonly label?: string
  /** Text that other clients see with this host's claim. */
  readonly data?: string
  /**
   * Gets the errors of runs, lost claims, overruns, outages, and the reason for each run that is skipped or
   * held up. The schedule goes on.
   */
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

/** Runs a job on one of the hosts that have the same schedule. Each run holds the lock on the name. */
export class Schedule implements AsyncDisposable {
  readonly name: string
  readonly #stopping = new AbortController()
  readonly #ended: Promise<void>

  /** Starts the schedule at once. @throws RefusedError `INVALID` for invalid options */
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
    const times = timesOf(options)
    const atMostMs = atMost === undefined ? undefined : toKeptMs('atMost', atMost)
    if (whenLate !== 'skip' && whenLate !== 'queue')
      throw new RefusedError('INVALID', `whenLate is '${whenLate}'; give 'skip' or 'queue'`)
    if (typeof strict !== 'boolean') throw new RefusedError('INVALID', 'strict must be true or false')
    if (typeof options.onError !== 'function')
      throw new RefusedError('INVALID', 'onError is missing; give a function that gets the errors of runs')
    const atLeastMs = toWholeMs('atLeast', atLeast) && toKeptMs('atLeast', atLeast)
    const report = (error: unknown): void => callSafely(() => options.onError(error))
    const { cron, ...when } = times
    const policy = { atLeastMs, queueWhenLate: whenLate === 'queue', repeatable: !strict }
    const offer: HostOffer = {
      name,
      label,
      data,
      report,
      ...policy,
      ...when,
      cron: cron?.times.expression ?? '',
    }
    // Build a request only to validate the offer now.
    toOfferRequest(offer)
    this.#stopping.signal.addEventListener('abort', names.add(name, cron))
    const over = new AnySignal(this.#stopping.signal, context.shutdown.finishing)
    const job = new ScheduledJob(context, {
      offer,
      atMostMs,
      work,
      report,
      over: over.signal,
    })
    this.#ended = repeat(context, over.signal, () => job.runNext(), report).finally(() =>
      over[Symbol.dispose](),
    )
  }

  /**
   * Starts no further runs on this host, and resolves when the run in progress has ended. It is safe to call
   * repeatedly, and never rejects.
   */
  stop(): Promise<void> {
    this.#stopping.abort()
    return this.#ended
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }
}

function timesOf({ every, cron, timeZone }: ScheduleOptions): {
  everyMs: number
  timeZone: string
  cron?: NamedCron
} {
  if (cron !== undefined && every === undefined)
    return { everyMs: 0, timeZone: timeZone || 'UTC', cron: toCron(cron, timeZone || 'UTC') }
  if (every !== undefined && cron === undefined && timeZone === undefined)
    return { everyMs: toKeptMs('every', every), timeZone: '' }
  throw new RefusedError('INVALID', 'a schedule takes either every, or cron with an optional timeZone')
}

function toCron(expression: string, timeZone: string): NamedCron {
  try {
    const times = CronTimes.of(expression, timeZone)
    return { times, spelling: `${times.expression} ${timeZone}`.toLowerCase() }
  } catch (error) {
    throw error instanceof InputError ? new RefusedError('INVALID', error.message) : error
  }
}
