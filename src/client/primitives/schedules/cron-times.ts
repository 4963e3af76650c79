import { Cron } from 'croner'
import { RefusedError } from '../../errors.js'
import { assertUnambiguous } from './cron-spelling.js'

/** The times that a cron expression names, in ms since 1970. It reads no clock and starts no timer. */
export class CronTimes {
  /** The same for two expressions that differ only in their spacing or case. */
  readonly spelling: string
  readonly #cron: Cron

  /** @throws RefusedError `INVALID` for an invalid expression or time zone, or if no time after `wallMs` matches */
  constructor(expression: string, timeZone: string, wallMs: number) {
    assertUnambiguous(String(expression), String(timeZone))
    this.spelling = `${expression} ${timeZone}`.trim().replace(/\s+/g, ' ').toLowerCase()
    try {
      // As in Vixie cron, a list of times of day runs once each when daylight saving time begins or ends.
      this.#cron = new Cron(expression, {
        timezone: timeZone,
        mode: '5-or-6-parts',
        fixedTimeRule: 'no-wildcard',
      })
      if (this.#cron.getOnce() !== null || this.after(wallMs) === Number.POSITIVE_INFINITY)
        throw new Error('it names no recurring time')
    } catch (error) {
      const problem = `cron '${expression}' in the time zone '${timeZone}' is invalid (${(error as Error).message})`
      throw new RefusedError('INVALID', `${problem}; give for example '0 2 * * *' and 'Europe/Berlin'`)
    }
  }

  /** The first time after `wallMs`; infinite if there is none. */
  after(wallMs: number): number {
    return this.#cron.nextRun(new Date(wallMs))?.getTime() ?? Number.POSITIVE_INFINITY
  }

  includes(timeMs: number): boolean {
    return this.after(timeMs - 1) === timeMs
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
