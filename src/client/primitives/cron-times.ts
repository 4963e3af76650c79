import { Cron } from 'croner'
import { RefusedError } from '../errors.js'

/** The times that a cron expression names, in ms since 1970. It reads no clock and starts no timer. */
export class CronTimes {
  readonly #cron: Cron

  /** @throws RefusedError `INVALID` for an invalid expression or time zone, or if no time after `wallMs` matches */
  constructor(expression: string, timeZone: string, wallMs: number) {
    try {
      this.#cron = new Cron(expression, { timezone: timeZone, mode: '5-or-6-parts' })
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

  /** The last time up to `wallMs`. `dueMs` is a time that has come. */
  latest(dueMs: number, wallMs: number): number {
    if (this.after(dueMs) > wallMs) return dueMs
    const nextSecond = new Date((Math.floor(wallMs / 1_000) + 1) * 1_000)
    return Math.max(dueMs, this.#cron.previousRuns(1, nextSecond)[0]?.getTime() ?? dueMs)
  }
}
