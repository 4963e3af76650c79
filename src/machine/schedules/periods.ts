import type { CurrentPeriod } from '../records/generated.js'
import type { ScheduleReading } from './context.js'
import { PERIOD_KEY, type ScheduleEntry } from './schedules.js'

/**
 * Returns the current period, shortened to `everyMs` if that is less than both its length and the period of
 * the last run.
 */
export function shortened(
  { rules }: ScheduleReading,
  { begun }: ScheduleEntry,
  period: CurrentPeriod | undefined,
  everyMs: number,
): CurrentPeriod | undefined {
  if (!rules.shorterPeriodAppliesAtOnce || period === undefined || everyMs === 0) return period
  const isShorter = everyMs < Math.min(period.lengthMs, begun?.everyMs || period.lengthMs)
  return isShorter ? { ...period, lengthMs: everyMs } : period
}

/**
 * Returns the shortest period among the waiting offers, or 0 if there is none. It is applied when a run ends,
 * because hosts that waited through the run do not send their offers again.
 */
export function shortestOfferedMs({ offers }: ScheduleEntry): number {
  let shortestMs = 0
  for (const { offer } of offers.get(PERIOD_KEY) ?? [])
    shortestMs = Math.min(shortestMs || offer!.everyMs, offer!.everyMs)
  return shortestMs
}
