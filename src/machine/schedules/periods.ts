/** How long the current period of a schedule with `every` is. */
import type { CurrentPeriod } from '../records/generated.js'
import type { ScheduleReading } from './context.js'
import { PERIOD_KEY, type ScheduleEntry } from './schedules.js'

/** Returns the period after a host has offered `everyMs`. Only an offer that is shorter than that of the last run changes it. */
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

/** A host that has waited through a run does not offer again, so its period counts at the end of that run. Returns 0 if none waits. */
export function shortestOfferedMs({ offers }: ScheduleEntry): number {
  let shortestMs = 0
  for (const { offer } of offers.get(PERIOD_KEY) ?? [])
    shortestMs = Math.min(shortestMs || offer!.everyMs, offer!.everyMs)
  return shortestMs
}
