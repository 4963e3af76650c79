/**
 * When a cron expression is due. Clients choose the expressions, and the core of a node computes their times, so the search has a bound:
 * it walks the days of at most 40 years, and asks for the zone's offset only around a day that matches.
 */
import { InputError } from '../input/input-error.js'
import { CronPattern, DAY_MS } from './cron-pattern.js'
import { assertTimeZone, fieldsOf, ownSpellingOf } from './cron-spelling.js'
import { changeBetween, type OffsetChange } from './time-zones.js'

/** The rarest date is February 29 on a given weekday. It comes every 28 years, and after 40 around the year 2100. */
const SEARCHED_MS = 40 * 366 * DAY_MS
/** No zone changes its offset by more than this, or twice within three times as long. */
const CHANGE_MS_MAX = DAY_MS
/** An expression has no year, so if it has a time after this one, it always has a next one. */
const ANY_TIME_MS = 1_800_000_000_000
const NEVER = Number.POSITIVE_INFINITY
/** Many schedules share an expression. The cache is emptied when it has this many. */
const KNOWN_MAX = 2_000
const known = new Map<string, CronTimes>()

/** The times that a cron expression names, in ms since 1970. It reads no clock and starts no timer. */
export class CronTimes {
  /** The expression as the cluster stores it: see `ownSpellingOf`. */
  readonly expression: string
  readonly #pattern: CronPattern
  readonly #timeZone: string

  /** @throws InputError for an invalid or ambiguous expression or time zone, and if no time matches */
  static of(expression: string, timeZone: string): CronTimes {
    const key = JSON.stringify([expression, timeZone])
    const times = known.get(key) ?? new CronTimes(String(expression), String(timeZone))
    if (known.size === KNOWN_MAX) known.clear()
    known.set(key, times)
    return times
  }

  private constructor(written: string, timeZone: string) {
    assertTimeZone(timeZone)
    this.#timeZone = timeZone
    try {
      this.expression = ownSpellingOf(written)
      this.#pattern = new CronPattern(fieldsOf(this.expression))
      if (this.after(ANY_TIME_MS) === NEVER)
        throw new InputError(`names no time that exists in '${timeZone}'; check its day, month and hour`)
    } catch (error) {
      throw error instanceof InputError ? new InputError(`cron '${written}' ${error.message}`) : error
    }
  }

  /** The first time after `wallMs`; infinite if there is none. */
  after(wallMs: number): number {
    return this.#firstBetween(wallMs, wallMs + SEARCHED_MS)
  }

  /** The last time after `fromMs` and up to `wallMs`, if there is one. It bisects with the search of `after`, so that both agree on every time. */
  latest(fromMs: number, wallMs: number): number | undefined {
    let timeMs = this.#firstBetween(Math.max(fromMs, wallMs - SEARCHED_MS), wallMs)
    if (timeMs === NEVER) return undefined
    for (let highMs = wallMs; highMs - timeMs >= 1_000;) {
      const middleMs = Math.floor((timeMs + highMs) / 2)
      const laterMs = this.#firstBetween(middleMs, highMs)
      if (laterMs === NEVER) highMs = middleMs
      else timeMs = laterMs
    }
    return timeMs
  }

  /** The first time after `afterMs` and up to `lastMs`; infinite if there is none. */
  #firstBetween(afterMs: number, lastMs: number): number {
    for (let fromMs = 1_000 * (Math.floor(afterMs / 1_000) + 1); fromMs <= lastMs;) {
      const trustedUntilMs = fromMs + 2 * CHANGE_MS_MAX
      const change = changeBetween(this.#timeZone, fromMs - CHANGE_MS_MAX, trustedUntilMs)
      const timeMs = this.#firstAround(change, fromMs, lastMs)
      if (timeMs < trustedUntilMs) return timeMs <= lastMs ? timeMs : NEVER
      // The offset may be another one by then, so the search goes on shortly before that time.
      fromMs = Math.max(trustedUntilMs, timeMs - CHANGE_MS_MAX)
    }
    return NEVER
  }

  /**
   * The first time from `fromMs` on, if this were the only change of the offset. An interval follows the clock through a missing and a
   * repeated hour. As in Vixie cron, a fixed time runs once: at the end of a missing hour, and in the first pass of a repeated one.
   */
  #firstAround({ atMs, beforeMs, afterMs }: OffsetChange, fromMs: number, lastMs: number): number {
    const pattern = this.#pattern
    if (fromMs <= atMs) {
      const localMs = pattern.firstFrom(fromMs + beforeMs, atMs + Math.max(beforeMs, afterMs))
      if (localMs < atMs + beforeMs) return localMs - beforeMs
      if (pattern.hasFixedTimes && this.#isMadeUp(atMs + beforeMs, atMs + afterMs)) return atMs
    }
    const resumedMs = atMs + (pattern.hasFixedTimes ? Math.max(beforeMs, afterMs) : afterMs)
    return (
      pattern.firstFrom(Math.max(fromMs + afterMs, resumedMs), lastMs + afterMs + CHANGE_MS_MAX) - afterMs
    )
  }

  /** True if the local times that are missing include one of this expression. A time is not made up for on the next day. */
  #isMadeUp(gapStartMs: number, gapEndMs: number): boolean {
    const midnightMs = Math.floor(gapEndMs / DAY_MS) * DAY_MS
    return this.#pattern.firstFrom(Math.max(gapStartMs, midnightMs), gapEndMs) < gapEndMs
  }
}
