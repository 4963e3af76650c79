/** Hosts of release 0.10.0 ran each time of a cron expression as the key `NAME@TIME` of `once`. */
import { type Refused, refuse } from '../commands/refusals.js'
import type { ScheduleEntry, Schedules } from './schedules.js'

const TIME_LENGTH = '2027-01-31T02:00:00.000Z'.length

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

/** Refuses such a key if its schedule has a cron expression, so that an old host gets an error, and no second run of a time. */
export function checkNoTimeKey(schedules: Pick<Schedules, 'get'>, key: string): Refused | undefined {
  return scheduleOfKey(schedules, key)?.times.some(({ cron }) => cron !== '') ? KEY_OF_A_TIME : undefined
}
