import { Cron } from 'croner'
import { RefusedError } from '../../errors.js'

/** The times that a cron expression names, in ms since 1970. It reads no clock and starts no timer. */
export class CronTimes {
  readonly #cron: Cron
  /** As hosts of version 0.1 read the expression: they run a list of times in both passes of the hour that is repeated. */
  readonly #repeating: Cron

  /** @throws RefusedError `INVALID` for an invalid expression or time zone, or if no time after `wallMs` matches */
  constructor(expression: string, timeZone: string, wallMs: number) {
    try {
      // As in Vixie cron, a list of times of day runs once each when daylight saving time begins or ends.
      this.#cron = new Cron(expression, {
        timezone: timeZone,
        mode: '5-or-6-parts',
        fixedTimeRule: 'no-wildcard',
      })
      this.#repeating = new Cron(expression, { timezone: timeZone, mode: '5-or-6-parts' })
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

  /** The moments between this time and the next at which a host of version 0.1 would run the job again. */
  *repeatsAfter(timeMs: number): Generator<number, void, undefined> {
    const nextMs = this.after(timeMs)
    let repeat = this.#repeating.nextRun(new Date(timeMs))
    for (; repeat !== null && repeat.getTime() < nextMs; repeat = this.#repeating.nextRun(repeat))
      yield repeat.getTime()
  }

  /** The last time after `fromMs` and up to `wallMs`, if there is one. It bisects with `after`, so that both agree on every time. */
  latest(fromMs: number, wallMs: number): number | undefined {
    let timeMs = this.after(fromMs)
    if (timeMs > wallMs) return undefined
    for (let highMs = wallMs; timeMs < highMs && this.after(timeMs) <= wallMs; ) {
      const middleMs = Math.floor((timeMs + highMs) / 2)
      const nextMs = this.after(middleMs)
      if (nextMs <= wallMs) timeMs = nextMs
      else highMs = middleMs
    }
    return timeMs
  }
}
