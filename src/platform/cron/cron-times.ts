import { Cron } from 'croner'
import { InputError } from '../input/input-error.js'
import { assertUnambiguous } from './cron-spelling.js'

/** An expression has no year, so if it has a time after this one, it always has a next one. */
const ANY_TIME_MS = 1_800_000_000_000
/** Many schedules share an expression. The cache is emptied when it has this many. */
const KNOWN_MAX = 20_000
const known = new Map<string, CronTimes>()

/** The times that a cron expression names, in ms since 1970. It reads no clock and starts no timer. */
export class CronTimes {
  readonly #cron: Cron
  /** The newest answers of `after`, each of which holds from `fromMs` until its time. One takes up to a millisecond. */
  #answers: readonly { readonly fromMs: number; readonly timeMs: number }[] = []

  /** @throws InputError for an invalid or ambiguous expression or time zone, and if no time matches */
  static of(expression: string, timeZone: string): CronTimes {
    const key = JSON.stringify([expression, timeZone])
    const times = known.get(key) ?? new CronTimes(expression, timeZone)
    if (known.size === KNOWN_MAX) known.clear()
    known.set(key, times)
    return times
  }

  private constructor(expression: string, timeZone: string) {
    assertUnambiguous(String(expression), String(timeZone))
    try {
      // As in Vixie cron, a list of times of day runs once each when daylight saving time begins or ends.
      this.#cron = new Cron(expression, {
        timezone: timeZone,
        mode: '5-or-6-parts',
        fixedTimeRule: 'no-wildcard',
      })
      if (this.#cron.getOnce() !== null || this.after(ANY_TIME_MS) === Number.POSITIVE_INFINITY)
        throw new Error('it names no recurring time')
    } catch (error) {
      const problem = `cron '${expression}' in the time zone '${timeZone}' is invalid (${(error as Error).message})`
      throw new InputError(`${problem}; give for example '0 2 * * *' and 'Europe/Berlin'`)
    }
  }

  /** The first time after `wallMs`; infinite if there is none. */
  after(wallMs: number): number {
    const answer = this.#answers.find(({ fromMs, timeMs }) => fromMs <= wallMs && wallMs < timeMs)
    if (answer !== undefined) return answer.timeMs
    const timeMs = this.#cron.nextRun(new Date(wallMs))?.getTime() ?? Number.POSITIVE_INFINITY
    // A later question with the same answer then needs no entry of its own.
    this.#answers = [
      { fromMs: wallMs, timeMs },
      ...this.#answers.filter((each) => each.timeMs !== timeMs),
    ].slice(0, 4)
    return timeMs
  }

  /** The last time after `fromMs` and up to `wallMs`, if there is one. It bisects with `after`, so that both agree on every time. */
  latest(fromMs: number, wallMs: number): number | undefined {
    let timeMs = this.after(fromMs)
    if (timeMs > wallMs) return undefined
    for (let highMs = wallMs; timeMs < highMs && this.after(timeMs) <= wallMs;) {
      const middleMs = Math.floor((timeMs + highMs) / 2)
      const nextMs = this.after(middleMs)
      if (nextMs <= wallMs) timeMs = nextMs
      else highMs = middleMs
    }
    return timeMs
  }
}
