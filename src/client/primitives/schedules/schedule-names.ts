/**
 * A keeper refuses a second schedule with the same name, because the two would alternate like one job on two
 * hosts.
 */
import type { CronTimes } from '../../../platform/cron/cron-times.js'
import { quote, RefusedError } from '../../errors.js'

export interface NamedCron {
  readonly times: CronTimes
  /** A normalized form, equal for expressions that differ only in spaces and case. */
  readonly spelling: string
}

interface NamedSchedule {
  readonly cron: NamedCron | undefined
}

export class ScheduleNames {
  readonly #byName = new Map<string, readonly NamedSchedule[]>()

  /**
   * Reserves the name, and returns a function that frees it. Schedules with different cron expressions may
   * share a name.
   *
   * @throws RefusedError `INVALID` for any other duplicate
   */
  add(name: string, cron: NamedCron | undefined): () => void {
    const others = this.#byName.get(name) ?? []
    if (others.some((other) => !cron || !other.cron || other.cron.spelling === cron.spelling))
      throw new RefusedError(
        'INVALID',
        `this keeper has a schedule named ${quote([name])} already, and the two would take turns; use another name, or stop that one first`,
      )
    const added = { cron }
    this.#byName.set(name, [...others, added])
    return () => {
      const left = this.#byName.get(name)?.filter((other) => other !== added) ?? []
      if (left.length === 0) this.#byName.delete(name)
      else this.#byName.set(name, left)
    }
  }
}
