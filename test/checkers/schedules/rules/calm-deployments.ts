import type { JobHistory } from '../history.js'
import { timeAfter } from '../jobs.js'
import { clusterTrouble, cooldowns, inProgress, interventions, withinAtLeast } from '../obstacles.js'
import { owedTimes, wasInterrupted } from '../owed-runs.js'
import { MINUTE, SECOND, type TimeSpan, timeText, touches } from '../spans.js'
import type { RuleBreach } from '../violation.js'

/**
 * Rule 4. A deployment leaves a job without a host for less than a minute. It is routine for a job that was well before, and whose runs
 * meanwhile succeed, and are in nobody's way.
 */
export function* deploymentsAreCalm(job: JobHistory): Generator<RuleBreach> {
  const times = owedTimes(job)
  for (const deployment of job.shared.deployments) {
    const { fromMs, toMs } = deployment
    const during = `the deployment began at ${timeText(fromMs)}`
    const owed = times.filter((dueMs) => fromMs <= dueMs && dueMs <= toMs - MINUTE)
    if (!isRoutine(job, deployment)) continue
    for (const dueMs of owed)
      if (!job.runs.some((run) => run.dueMs === dueMs))
        yield { fault: 'a deployment costs a run', atMs: dueMs, facts: `this time never ran; ${during}` }
    const alarm = job.sights.find(
      ({ atMs, state }) => touches([deployment], atMs) && (state.failed || state.overdue),
    )
    const report = job.errors.find(({ atMs }) => touches([deployment], atMs))
    const fault = 'a deployment raises an alarm'
    if (alarm)
      yield {
        fault,
        atMs: alarm.atMs,
        facts: `it is ${alarm.state.failed ? 'failed' : 'overdue'}; ${during}`,
      }
    else if (report) yield { fault, atMs: report.atMs, facts: `onError got "${report.error}"; ${during}` }
  }
}

function isRoutine(job: JobHistory, { fromMs, toMs }: TimeSpan): boolean {
  const before = job.sights.findLast(({ atMs }) => atMs <= fromMs)?.state
  if (before === undefined || before.failed || before.overdue) return false
  if (
    touches(
      [...clusterTrouble(job), ...interventions(job), ...cooldowns(job), ...withinAtLeast(job)],
      fromMs - MINUTE,
      toMs,
    )
  )
    return false
  if (job.errors.some(({ atMs }) => fromMs - MINUTE <= atMs && atMs < fromMs)) return false
  const runs = job.runs.filter((run) => touches([inProgress(job, run)], fromMs - MINUTE, toMs))
  const offers = job.offers.filter((offer) => touches([offer], fromMs, toMs))
  return runs.every((run) => {
    const timings = [run, ...offers].map(({ timing }) => timing)
    const isInTheWay = timings.some((timing) => timeAfter(timing, run.fromMs) <= run.toMs + SECOND)
    return run.end === 'returned' && !wasInterrupted(run) && !isInTheWay
  })
}
