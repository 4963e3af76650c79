/** An alert that is firing already tells nobody about a further failure. So the alert has the time of the newest one as a label. */
import { LIMITS } from '../../machine/commands/limits.js'
import type { ScheduleEntry } from '../../machine/schedules/schedules.js'

/** Failures that follow each other within this time are one incident, so that a broken job does not raise an alert in each period. */
const SAME_INCIDENT_MS = 3_600_000

/** Returns when the schedule had its last new failure, or 0 if it has not failed. All nodes return the same, also after a restart. */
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
  // The first failure of a long incident has left the record. It came after the last success.
  return first?.endMs ?? lastSuccessMs
}
