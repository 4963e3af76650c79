/**
 * Computes when a cron expression is due. The search is bounded, because clients choose the expressions and
 * the core evaluates them. It scans at most 40 years, and looks up the zone's offset only around matching
 * days.
 */
import { InputError } from '../input/input-error.js'
import { CronPattern, DAY_MS } from './cron-pattern.js'
import { assertTimeZone, fieldsOf, ownSpellingOf } from './cron-spelling.js'
import { changeBetween, type OffsetChange } from './time-zones.js'

/**
 * How far the search looks: 40 years, the longest wait for a February 29 on a given weekday (around 2100).
 */
const SEARCHED_MS = 40 * 366 * DAY_MS
/** No zone shifts its offset by more than a day, or twice within three days. */
const CHANGE_MS_MAX = DAY_MS
/**
 * An arbitrary starting point for checking that an expression ever matches. Any will do, because expressions
 * have no year.
 */
const ANY_TIME_MS = 1_800_000_000_000
const NEVER = Number.POSITIVE_INFINITY
/** The cache of parsed expressions is cleared when it reaches this size. */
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

  /** Returns the first match after `wallMs`, or Infinity. */
  after(wallMs: number): number {
    return this.#firstBetween(wallMs, wallMs + SEARCHED_MS)
  }

  /**
   * Returns the last match in (`fromMs`, `wallMs`], if any. It bisects with the forward search, so it always
   * agrees with `after`.
   */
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

  /** Returns the first match in (`afterMs`, `lastMs`], or Infinity. */
  #firstBetween(afterMs: number, lastMs: number): number {
    for (let fromMs = 1_000 * (Math.floor(afterMs / 1_000) + 1); fromMs <= lastMs;) {
      const trustedUntilMs = fromMs + 2 * CHANGE_MS_MAX
      const change = changeBetween(this.#timeZone, fromMs - CHANGE_MS_MAX, trustedUntilMs)
      const timeMs = this.#firstAround(change, fromMs, lastMs)
      if (timeMs < trustedUntilMs) return timeMs <= lastMs ? timeMs : NEVER
      // The offset may have changed by `timeMs`, so search again from shortly before it.
      fromMs = Math.max(trustedUntilMs, timeMs - CHANGE_MS_MAX)
    }
    return NEVER
  }

  /**
   * Returns the first match from `fromMs` on, assuming that the offset changes only at `atMs`. As in Vixie
   * cron, an interval follows the local clock, but a fixed time of day runs once: at the end of a skipped
   * hour, or in the first pass of a repeated hour.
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

  /**
   * True if the expression matches a local time in the gap that a clock change skips. Only the day on which
   * the gap ends counts.
   */
  #isMadeUp(gapStartMs: number, gapEndMs: number): boolean {
    const midnightMs = Math.floor(gapEndMs / DAY_MS) * DAY_MS
    return this.#pattern.firstFrom(Math.max(gapStartMs, midnightMs), gapEndMs) < gapEndMs
  }
}
