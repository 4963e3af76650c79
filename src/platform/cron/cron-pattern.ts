import {
  type DaysOfMonth,
  HOUR,
  LAST,
  MINUTE,
  MONTH,
  readDaysOfMonth,
  readValues,
  readWeekdays,
  SECOND,
} from './cron-fields.js'

export const DAY_MS = 86_400_000
const [MONDAY, FRIDAY] = [1, 5]

/** True for a day field that is neither `*` nor `?`. */
export function isRestricted(dayField: string): boolean {
  return !/^\+?[*?](,|$)/.test(dayField)
}

/**
 * The local times that a cron expression matches. A local time is represented in ms since 1970, as if it were
 * UTC.
 */
export class CronPattern {
  /** True if the expression names times of day, such as `30 2,14 * * *`, rather than an interval. */
  readonly hasFixedTimes: boolean
  readonly #seconds: readonly number[]
  readonly #minutes: readonly number[]
  readonly #hours: readonly number[]
  readonly #daysOfMonth: DaysOfMonth
  readonly #months: readonly number[]
  readonly #weeksByWeekday: readonly ReadonlySet<number>[]
  readonly #needsBothDayFields: boolean

  /** @throws InputError The message lacks the expression, which the caller puts in front of it. */
  constructor(fiveOrSixFields: readonly string[]) {
    const fields = fiveOrSixFields.map((field) => field.toUpperCase().replaceAll('?', '*'))
    const [second, minute, hour, day, month, weekday] = (
      fields.length === 5 ? ['0', ...fields] : fields
    ) as SixFields
    this.hasFixedTimes = !/[*/]/.test(second + minute + hour)
    this.#seconds = readValues(SECOND, second)
    this.#minutes = readValues(MINUTE, minute)
    this.#hours = readValues(HOUR, hour)
    this.#daysOfMonth = readDaysOfMonth(day)
    this.#months = readValues(MONTH, month)
    this.#weeksByWeekday = readWeekdays(weekday.replace(/^\+/, ''))
    this.#needsBothDayFields = weekday.startsWith('+') || !isRestricted(day) || !isRestricted(weekday)
  }

  /**
   * Returns the first match at or after `fromMs`, which must be a whole second. Returns Infinity if no day
   * before `untilMs` matches.
   */
  firstFrom(fromMs: number, untilMs: number): number {
    for (let dayMs = Math.floor(fromMs / DAY_MS) * DAY_MS; dayMs < untilMs;) {
      const date = new Date(dayMs)
      const nextMonthMs = Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + 1)
      if (!this.#months.includes(date.getUTCMonth() + 1)) dayMs = nextMonthMs
      const length = date.getUTCDate() + (nextMonthMs - date.getTime()) / DAY_MS - 1
      for (let day = date.getUTCDate(), weekday = date.getUTCDay(); dayMs < nextMonthMs; dayMs += DAY_MS) {
        const second = this.matchesDay(day++, weekday++ % 7, length)
          ? this.#firstSecondFrom(Math.max(0, fromMs - dayMs) / 1_000)
          : undefined
        if (second !== undefined) return dayMs + 1_000 * second
      }
    }
    return Number.POSITIVE_INFINITY
  }

  /** True if the day fields match this day. `length` is the number of days in the month. */
  matchesDay(day: number, weekday: number, length: number): boolean {
    const { days } = this.#daysOfMonth
    const weeks = this.#weeksByWeekday[weekday]!
    const isDay =
      days.has(day) || (day === length && days.has(LAST)) || this.#isNearestWeekday(day, weekday, length)
    const isWeekday = weeks.has(Math.ceil(day / 7)) || (day + 7 > length && weeks.has(LAST))
    return this.#needsBothDayFields ? isDay && isWeekday : isDay || isWeekday
  }

  /**
   * True if this day is the weekday nearest to a `W` day such as `15W`. Saturday moves to Friday and Sunday
   * to Monday, but never into another month.
   */
  #isNearestWeekday(day: number, weekday: number, length: number): boolean {
    const { nearestWeekdays } = this.#daysOfMonth
    if (nearestWeekdays.size === 0 || weekday < MONDAY || weekday > FRIDAY) return false
    const first = weekday === MONDAY ? Math.max(1, day === 3 ? 1 : day - 1) : day
    const last = weekday === FRIDAY ? Math.min(length, day === length - 2 ? length : day + 1) : day
    for (let each = first; each <= last; each++) if (nearestWeekdays.has(each)) return true
    return last === length && nearestWeekdays.has(LAST)
  }

  /** Returns the first matching time of day at or after `from`. Both are in seconds since midnight. */
  #firstSecondFrom(from: number): number | undefined {
    for (const hour of this.#hours) {
      if (3_600 * (hour + 1) <= from) continue
      for (const minute of this.#minutes) {
        const start = 3_600 * hour + 60 * minute
        const second = start + 60 <= from ? undefined : this.#seconds.find((each) => start + each >= from)
        if (second !== undefined) return start + second
      }
    }
    return undefined
  }
}

type SixFields = [string, string, string, string, string, string]
