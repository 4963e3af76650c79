/** Computes when the cron expressions of a schedule are due. */
import type { ScheduleAdvance } from '../../machine/commands/command.js'
import type { Moment, OfferedTime } from '../../machine/records/generated.js'
import type { ScheduleReading } from '../../machine/schedules/context.js'
import { keptUntilAt } from '../../machine/schedules/next-step.js'
import { areReplaced, type ScheduleEntry, timeKeyOf } from '../../machine/schedules/schedules.js'
import { msSince } from '../../machine/schedules/wall-clock.js'
import { CronTimes } from '../../platform/cron/cron-times.js'
import { InputError } from '../../platform/input/input-error.js'

type DueTimes = Pick<ScheduleAdvance, 'dueMs' | 'times' | 'firstMissedMs' | 'lastMissedMs'>

interface ReadTime {
  readonly key: string
  readonly cron: CronTimes
  /** Only times after this one can become due. */
  readonly fromMs: number
}

const NOTHING_DUE: DueTimes = { dueMs: 0, times: [], firstMissedMs: 0, lastMissedMs: 0 }

export class ScheduleTimes {
  /**
   * The errors of expressions that another node accepted but this node can't read, for example because its
   * time zone data is older.
   */
  readonly problems: string[] = []
  readonly #state: ScheduleReading
  readonly #schedule: ScheduleEntry
  readonly #now: Moment
  readonly #times: readonly ReadTime[]

  constructor(state: ScheduleReading, schedule: ScheduleEntry, now: Moment) {
    this.#state = state
    this.#schedule = schedule
    this.#now = now
    this.#times = schedule.times.flatMap((time) => (time.cron === '' ? [] : (this.#read(time) ?? [])))
  }

  /**
   * The next time of any expression that the leader has yet to process. It may be in the past, and is
   * infinite without expressions.
   */
  get nextMs(): number {
    return Math.min(...this.#times.map(({ cron, fromMs }) => cron.after(fromMs)))
  }

  /** Like `nextMs`, but for display: it ignores expressions that a deployment has replaced. */
  get nextOfferedMs(): number {
    return Math.min(...this.#offered.map(({ cron, fromMs }) => cron.after(fromMs)))
  }

  offeredAfter(wallMs: number): number {
    return Math.min(...this.#offered.map(({ cron }) => cron.after(wallMs)))
  }

  /** Returns the keys of the expressions that match `timeMs`, including expressions added after that time. */
  keysNaming(timeMs: number): string[] {
    return this.#times.filter(({ cron }) => cron.latest(timeMs - 1, timeMs) === timeMs).map(({ key }) => key)
  }

  /**
   * If a newly added expression also matches the pending run's time, returns that time with all matching
   * expressions, and otherwise undefined. The new expression's hosts can then take the run, so editing an
   * expression does not lose it.
   */
  get sharedTime(): DueTimes | undefined {
    const { pending } = this.#schedule
    if (!this.#state.rules.newExpressionTakesTime || !pending?.dueMs || pending.isManual) return undefined
    const times = this.keysNaming(pending.dueMs)
    return times.every((key) => pending.times.includes(key))
      ? undefined
      : { ...NOTHING_DUE, dueMs: pending.dueMs, times }
  }

  /**
   * The times that are due now. If several have passed, only the latest gets a run, and the others count as
   * missed.
   */
  get due(): DueTimes {
    const firstMs = this.nextMs
    if (firstMs > this.#now.wallMs) return this.sharedTime ?? NOTHING_DUE
    const dueMs = this.#latestUpTo(this.#now.wallMs)
    const times = this.keysNaming(dueMs)
    if (firstMs === dueMs) return { ...NOTHING_DUE, dueMs, times }
    return { dueMs, times, firstMissedMs: firstMs, lastMissedMs: this.#latestUpTo(dueMs - 1) }
  }

  /** The cluster time at which the schedule is forgotten unless a host offers it again. */
  get forgottenAt(): number {
    const keptAt = keptUntilAt(this.#schedule)
    if (keptAt > this.#now.at) return keptAt
    const periodsMs = this.#times.map(({ cron }) => {
      const nextMs = cron.after(this.#now.wallMs)
      return cron.after(cron.after(cron.after(nextMs))) - nextMs
    })
    return Math.max(keptAt, ...periodsMs.map((ms) => this.#schedule.activeAt + ms))
  }

  get #offered(): ReadTime[] {
    return this.#times.filter(({ key }) => !areReplaced(this.#schedule, [key]))
  }

  #latestUpTo(wallMs: number): number {
    return Math.max(...this.#times.map(({ cron, fromMs }) => cron.latest(fromMs, wallMs) ?? 0))
  }

  #read(time: OfferedTime): ReadTime | undefined {
    const { name, lastDueMs } = this.#schedule
    try {
      const cron = CronTimes.of(time.cron, time.timeZone)
      const sinceMs = this.#now.wallMs - msSince(time.since, this.#now)
      const announced =
        lastDueMs === 0 && this.#state.rules.oldHosts?.announcedTime(this.#state, name, sinceMs)
      const announcedMs = Date.parse(announced || '')
      const isMadeUp =
        announcedMs > 0 && cron.after(announcedMs - 1) === announcedMs && cron.after(announcedMs) > sinceMs
      return { key: timeKeyOf(time), cron, fromMs: isMadeUp ? announcedMs - 1 : Math.max(lastDueMs, sinceMs) }
    } catch (error) {
      if (!(error instanceof InputError)) throw error
      this.problems.push(error.message)
      return undefined
    }
  }
}
