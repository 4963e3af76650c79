import { CronTimes as SharedTimes } from '../../../platform/cron/cron-times.js'
import { RefusedError } from '../../errors.js'

export class ClientCronTimes {
  readonly spelling: string
  readonly #times: SharedTimes

  constructor(expression: string, timeZone: string, _wallMs: number) {
    this.spelling = `${expression} ${timeZone}`.trim().replace(/\s+/g, ' ').toLowerCase()
    try {
      this.#times = SharedTimes.of(expression, timeZone)
    } catch (error) {
      throw new RefusedError('INVALID', (error as Error).message)
    }
  }

  after(wallMs: number): number {
    return this.#times.after(wallMs)
  }

  includes(timeMs: number): boolean {
    return this.after(timeMs - 1) === timeMs
  }

  latest(fromMs: number, wallMs: number): number | undefined {
    return this.#times.latest(fromMs, wallMs)
  }
}
