/**
 * Finds when a schedule's newest incident began. Alerts use that time as a label, so that a new incident
 * raises a new alert even while an old one is firing.
 */
import { LIMITS } from '../../machine/commands/limits.js'
import type { ScheduleEntry } from '../../machine/schedules/schedules.js'

/**
 * Failures within this time of each other are one incident, so that a broken job does not raise an alert for
 * every run.
 */
const SAME_INCIDENT_MS = 3_600_000

/**
 * Returns when the schedule's current incident began, or 0 if it has not failed. The result is the same on
 * all nodes, even after a restart.
 */
export function newFailureMsOf({
  hasFailed,
  runs,
  lastSuccessMs,
}: Pick<ScheduleEntry, 'hasFailed' | 'runs' | 'lastSuccessMs'>): number {
  if (!hasFailed) return 0
  const ended = runs.filter(({ outcome, reason }) => outcome !== 'skipped' && reason !== 'givenBack')
  const first = ended.findLast(({ endMs }, index) => {
    const before = ended[index - 1]
    if (before === undefined) return runs.length < LIMITS.runsKeptMax
    return before.outcome === 'succeeded' || endMs - before.endMs > SAME_INCIDENT_MS
  })
  // If the first failure of a long incident has dropped out of the history, use the time of the last success.
  return first?.endMs ?? lastSuccessMs
}
