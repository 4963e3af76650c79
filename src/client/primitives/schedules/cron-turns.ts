import { pause } from '../../../platform/pause.js'
import { LockTimeoutError, ScheduleMissedError } from '../../errors.js'
import { type HeldClaim, releaseQuietly } from '../../handles/held-claim.js'
import { outcomeOf } from '../../outcome.js'
import { NotDoneError } from '../once/not-done.js'
import { type OnceOptions, once } from '../once/once.js'
import { NoResultError } from '../once/stored-result.js'
import type { WorkClaim } from '../once/work-claim.js'
import { isOutage } from '../repeat.js'
import type { ClientCronTimes } from './cron-times.js'
import type { ScheduleNames } from './schedule-names.js'
import type { ScheduledJob } from './scheduled-job.js'

/** The wall clock may be set while a host waits for a time of day. */
const CHECK_WALL_CLOCK_MS = 60_000
/** A run that could not start at its time starts up to this much later, unless the next one is due. */
const LATE_MS_MAX = 60 * 60_000
/** How much the wall clocks of the hosts may differ. */
const SKEW_MS_MAX = 10 * 60_000
/** A time is announced this long before it, and remembered this long after it, at most. The cluster stores a result for 31 days. */
const KEPT_MS_MAX = 15 * 24 * 60 * 60_000

/** Frees the key of a time that is still to be run. It hides `problem` from `once`, which would take that for an error of the work. */
class StillDue extends NotDoneError {
  readonly problem: unknown

  constructor(message: string, problem?: unknown) {
    super(message)
    this.problem = problem
  }
}

/** Leaves the key of a strict run unknown. */
class CutShort extends Error {}

const NOT_REPEATED =
  'The run was interrupted, and no host repeats it; check what it has done, and start it yourself if need be. Give strict: false to a job that may repeat'

type Waiting = Pick<OnceOptions, 'waitMs'>
const AT_ONCE: Waiting = { waitMs: 0 }

/** Waits without a limit only for a key that another host has. Otherwise a cluster that refuses new keys would stop the schedule in silence. */
async function behindOtherHosts<T>(call: (waiting: Waiting) => Promise<T>): Promise<T> {
  try {
    return await call(AT_ONCE)
  } catch (error) {
    if (!(error instanceof LockTimeoutError)) throw error
    return await call({})
  }
}

/**
 * Runs a job at the times of a cron expression. Each time is work that is done once, with the key `name@time`: a host whose clock is
 * behind finds it done.
 * The key is repeatable until its host has the lock of the job, so a host that dies while it waits leaves nothing.
 *
 * A host that waits for a time announces it, under `name@time#due`. A host that starts after a time makes up for it only if it was
 * announced. So a deployment loses no run, and a new or changed schedule does not repeat what another scheduler has done.
 */
export class CronTurns {
  readonly #job: ScheduledJob
  readonly #times: ClientCronTimes
  readonly #names: ScheduleNames
  /** The last time before this host started, until it has checked whether that is still to be run. */
  #earlierMs: number | undefined
  #dueMs: number
  #announcedMs: number | undefined
  /** When the newest run ended, by the clock of its host. */
  #busyUntilMs = Number.NEGATIVE_INFINITY

  constructor(job: ScheduledJob, times: ClientCronTimes, names: ScheduleNames) {
    const nowMs = job.context.wallMs()
    this.#job = job
    this.#times = times
    this.#names = names
    this.#earlierMs = times.latest(nowMs - KEPT_MS_MAX, nowMs)
    this.#dueMs = times.after(nowMs)
  }

  /** Waits for a while, or handles the time that is due. If it fails, that time stays due. */
  async step(): Promise<void> {
    if (this.#earlierMs !== undefined && (await this.#isAnnounced(this.#earlierMs, 0)))
      this.#dueMs = this.#earlierMs
    this.#earlierMs = undefined
    const nowMs = this.#job.context.wallMs()
    if (nowMs < this.#dueMs) return await this.#wait(this.#dueMs - nowMs)
    this.#dueMs = this.#times.latest(this.#dueMs, nowMs) ?? this.#dueMs
    if (await this.#settle(this.#dueMs, nowMs)) this.#dueMs = this.#times.after(this.#dueMs)
  }

  async #wait(leftMs: number): Promise<void> {
    const { context, settings } = this.#job
    const dueMs = this.#dueMs
    const untilMs = context.clock.nowMs() + Math.min(leftMs, CHECK_WALL_CLOCK_MS)
    const isToAnnounce = this.#announcedMs !== dueMs && leftMs <= KEPT_MS_MAX
    if (isToAnnounce && (await this.#isAnnounced(dueMs, leftMs + this.#keptMs(dueMs))))
      this.#announcedMs = dueMs
    await pause(context.clock, Math.max(0, untilMs - context.clock.nowMs()), settings.over)
  }

  /** Announces the time for `ttlMs`; with 0, it only asks. */
  async #isAnnounced(timeMs: number, ttlMs: number): Promise<boolean> {
    return (await this.#mark(`${this.#keyOf(timeMs)}#due`, ttlMs)) !== 'none'
  }

  /** Resolves with the mark that the key has now. A refusal, as by a full quota, must not keep the job from running. */
  async #mark(key: string, ttlMs: number): Promise<'new' | 'earlier' | 'none'> {
    const { context, settings } = this.#job
    const options = {
      ttl: `${Math.max(1, Math.ceil(ttlMs))}ms` as const,
      lockDelayMs: 0,
      strict: false,
      signal: settings.over,
    }
    let mark: 'new' | 'earlier' = 'earlier'
    const store = (): boolean => {
      mark = 'new'
      return ttlMs > 0
    }
    const call = (waiting: Waiting): Promise<boolean> => once(context, key, store, { ...options, ...waiting })
    try {
      // A host that marks a key does not wait for another one that is doing the same.
      return (await (ttlMs > 0 ? call(AT_ONCE) : behindOtherHosts(call))) ? mark : 'none'
    } catch (error) {
      // A mark that the end of the schedule has cut short is not an error of the job.
      settings.over.throwIfAborted()
      if (isOutage(error)) throw error
      return 'none'
    }
  }

  /** Runs the job for this time or reports why not, unless another host has. Resolves with false if the time is still due. */
  async #settle(dueMs: number, nowMs: number): Promise<boolean> {
    const { context, name, settings } = this.#job
    const options = {
      ttl: `${Math.ceil(this.#keptMs(dueMs)) + SKEW_MS_MAX}ms` as const,
      label: settings.request.label,
      strict: false,
      signal: settings.over,
    }
    const key = this.#keyOf(dueMs)
    let isOurs = false
    const work = (claim: WorkClaim): Promise<number> => {
      isOurs = true
      return this.#runOrSkip(claim, dueMs, nowMs)
    }
    let endedMs: unknown
    try {
      endedMs = await behindOtherHosts((waiting) =>
        once(context, key, work, { ...options, ...waiting }, this.#keptMs(dueMs)),
      )
    } catch (error) {
      if (error instanceof StillDue) {
        if (error.problem === undefined) return false
        throw error.problem
      }
      // If the result is done but not yet stored, the keeper goes on trying to store it.
      if (outcomeOf(error) === 'done') endedMs = (error as NoResultError).result
      else if (error instanceof NoResultError)
        settings.report(new NoResultError(key, 'unknown', NOT_REPEATED))
      else if (!(error instanceof CutShort)) throw error
    }
    if (!isOurs && this.#names.isShared(name, dueMs))
      settings.report(
        new ScheduleMissedError(
          name,
          new Date(dueMs),
          'another schedule of this name has the same time, and only one of them runs; give each a name of its own',
        ),
      )
    this.#busyUntilMs = typeof endedMs === 'number' ? endedMs : context.wallMs()
    return true
  }

  /** Resolves with the wall time at which the run ended; with 0 if it was skipped. */
  async #runOrSkip(key: WorkClaim, dueMs: number, nowMs: number): Promise<number> {
    const job = this.#job
    const turn =
      this.#reasonToSkip(dueMs, nowMs) ??
      (await this.#lock(dueMs).catch((problem: unknown) => {
        throw new StillDue('the lock was not granted', problem)
      }))
    if (typeof turn === 'string') {
      job.settings.report(new ScheduleMissedError(job.name, new Date(dueMs), turn))
      return 0
    }
    if (job.settings.isStrict && !(await key.makeStrict())) {
      await releaseQuietly(turn)
      throw new StillDue('the key was lost before the run')
    }
    let endedMs = 0
    const noteEnd = (): number => {
      endedMs = job.context.wallMs()
      return 0
    }
    const { end } = await job.run(turn, noteEnd, new Date(dueMs))
    if (end === 'stillDue') throw new StillDue('the run was interrupted')
    if (end === 'cutShort') throw new CutShort()
    return endedMs
  }

  /**
   * The hold of `atLeast` skips the next time, but must only delay the repetition of an interrupted run. The first attempt at a time
   * therefore marks `name@time#begun`, and later attempts wait for the lock.
   */
  async #lock(dueMs: number): Promise<HeldClaim | string> {
    const job = this.#job
    const waits =
      job.settings.whenLate === 'queue' ||
      (job.settings.request.minHoldMs > 0 &&
        (await this.#mark(`${this.#keyOf(dueMs)}#begun`, this.#keptMs(dueMs))) === 'earlier')
    return await (waits ? job.wait(0) : job.take())
  }

  #reasonToSkip(dueMs: number, nowMs: number): string | undefined {
    if (dueMs < this.#busyUntilMs && this.#job.settings.whenLate === 'skip')
      return `the run before it had not ended; make that end earlier, or give whenLate: 'queue'`
    if (nowMs - dueMs >= LATE_MS_MAX)
      return 'no host has recorded a run within an hour; check whether it is done, and start it yourself if not'
    return undefined
  }

  /** For how long after a time it is remembered: until the next one. */
  #keptMs(timeMs: number): number {
    return Math.min(this.#times.after(timeMs) - timeMs, KEPT_MS_MAX)
  }

  #keyOf(timeMs: number): string {
    return `${this.#job.name}@${new Date(timeMs).toISOString()}`
  }
}
