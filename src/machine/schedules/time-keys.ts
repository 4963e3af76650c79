/** Hosts of release 0.10.0 ran each time of a cron expression as the `once` key `NAME@TIME`. */
import type { Claims } from '../claims/claims.js'
import { type Refused, refuse } from '../commands/refusals.js'
import type { ScheduleEntry, Schedules } from './schedules.js'

const TIME_LENGTH = '2027-01-31T02:00:00.000Z'.length
const DAY_MS = 86_400_000

const KEY_OF_A_TIME = refuse(
  'CONFLICT',
  'the work was not started, because a key NAME@TIME could run a time of the schedule NAME again; use another key, such as NAME/TIME, and upgrade each client of 0.10.0 that hosts this schedule',
)

/** Returns the schedule NAME if the key has the form `NAME@TIME`. */
export function scheduleOfKey(schedules: Pick<Schedules, 'get'>, key: string): ScheduleEntry | undefined {
  const end = key.length - TIME_LENGTH - 1
  if (key[end] !== '@' || !/^\d{4}-\d\d-\d\dT[\d:.]+Z$/.test(key.slice(end + 1))) return undefined
  return schedules.get(key.slice(0, end))
}

/**
 * Refuses a key `NAME@TIME` if the schedule NAME has a cron expression, so that an old host gets an error
 * instead of running a time again.
 */
export function checkNoTimeKey(schedules: Pick<Schedules, 'get'>, key: string): Refused | undefined {
  return scheduleOfKey(schedules, key)?.times.some(({ cron }) => cron !== '') ? KEY_OF_A_TIME : undefined
}

/**
 * True if a host of release 0.10.0 has taken this time. It may have done so before the schedule existed, when
 * `checkNoTimeKey` could not refuse it.
 */
export function isTakenByOldHost({ queues }: Claims, name: string, dueMs: number): boolean {
  const queue = queues.get(keyOf(name, dueMs))
  return queue !== undefined && (queue.granted.count > 0 || queue.storedResult !== undefined)
}

/**
 * Returns `NAME@TIME`, with the time formatted as by `toISOString`, so that the keys of a name sort by time.
 */
export function keyOf(name: string, timeMs: number): string {
  // Years are counted from March of the year 0, so that a leap day is the last day of its year.
  const days = Math.floor(timeMs / DAY_MS) + 719_468
  const ofEra = days % 146_097
  const years = div(ofEra - div(ofEra, 1_460) + div(ofEra, 36_524) - div(ofEra, 146_096), 365)
  const ofYear = ofEra - (365 * years + div(years, 4) - div(years, 100))
  const months = div(5 * ofYear + 2, 153)
  const year = 400 * div(days, 146_097) + years + div(months, 10)
  const date = [year, ((months + 2) % 12) + 1, ofYear - div(153 * months + 2, 5) + 1]
  const time = [div(timeMs % DAY_MS, 3_600_000), div(timeMs, 60_000) % 60, div(timeMs, 1_000) % 60]
  const padded = (part: number): string => String(part).padStart(2, '0')
  return `${name}@${date.map(padded).join('-')}T${time.map(padded).join(':')}.${String(timeMs % 1_000).padStart(3, '0')}Z`
}

function div(a: number, b: number): number {
  return Math.floor(a / b)
}
