/** Schedules with one name take turns, because each takes the other for the same job on another host. So a keeper has one for each name. */
import type { CronTimes } from '../../../platform/cron/cron-times.js'
import { quote, RefusedError } from '../../errors.js'

/** A cron expression with its zone. */
export interface NamedCron {
  readonly times: CronTimes
  /** It is the same for expressions that differ only in spaces and case. */
  readonly spelling: string
}

interface NamedSchedule {
  /** Undefined with `every`. */
  readonly cron: NamedCron | undefined
}

export class ScheduleNames {
  readonly #byName = new Map<string, readonly NamedSchedule[]>()

  /**
   * Returns the function that frees the name. One job may have several cron expressions.
   *
   * @throws RefusedError `INVALID` if the name is in use otherwise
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
