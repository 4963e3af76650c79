import type { JobHistory, NotedRun } from '../history.js'
import { SLACK_MS } from '../obstacles.js'
import { isForgottenBetween, requestOf, wasInterrupted } from '../owed-runs.js'
import { SECOND, timeText, touches } from '../spans.js'
import { type RuleBreach, runText } from '../violation.js'

/** Rule 1. A period has no times, so it begins twice if a run begins too early. So does a failed time that comes back as another. */
export function* beginsOnce(job: JobHistory): Generator<RuleBreach> {
  for (const [k, run] of job.runs.entries()) {
    const earlier = job.runs.slice(0, k).filter(({ fromMs }) => !isForgottenBetween(job, fromMs, run.fromMs))
    const last = earlier.at(-1)
    const breach = (fault: string, facts: string): RuleBreach => ({
      fault,
      atMs: run.fromMs,
      facts: `${runText(run)} ${facts}`,
    })
    if (last !== undefined && run.fromMs < Math.min(last.toMs, last.abort?.atMs ?? last.toMs))
      yield breach('two runs overlap', `began during ${runText(last)}`)

    const request = requestOf(job, run)
    if (request !== undefined) {
      const hasFailed = last?.end === 'threw' || (last?.end === 'died' && job.plan.strict)
      const keptMs = hasFailed && run.timing.cron !== undefined ? last.dueMs : undefined
      for (const dueMs of [request.askedDueMs ?? keptMs, request.repliedDueMs])
        if (dueMs !== undefined && run.dueMs !== undefined && dueMs !== run.dueMs)
          yield breach('a run on request has another time', `should be for ${timeText(dueMs)}`)
      continue
    }

    const same = run.dueMs === undefined ? undefined : earlier.findLast(({ dueMs }) => dueMs === run.dueMs)
    if (same !== undefined && !mayBeRepeated(job, same))
      yield breach('a time begins twice', `repeats ${runText(same)}`)
    if (run.dueMs !== undefined && run.fromMs < run.dueMs)
      yield breach('a run begins early', 'began before its time')
    if (last === undefined || mayBeRepeated(job, last)) continue
    const distanceMs = Math.max(job.plan.atLeastMs, shortestPeriodMs(job, last, run))
    if (run.fromMs < last.fromMs + distanceMs - SECOND)
      yield breach('a run begins early', `began within ${distanceMs} ms of ${runText(last)}`)
  }
}

/** A result that an outage has kept from the cluster may come too late, and then the run counts as interrupted. */
function mayBeRepeated({ plan, shared }: JobHistory, run: NotedRun): boolean {
  if (run.end === 'declared not done') return true
  if (plan.strict || run.abort?.isOverrun) return false
  return wasInterrupted(run) || touches(shared.outages, run.toMs - SLACK_MS, run.toMs + SECOND)
}

/** It is 0 if a host has offered cron since the last run. */
function shortestPeriodMs({ offers }: JobHistory, last: NotedRun, run: NotedRun): number {
  const offered = offers.filter((offer) => touches([offer], last.fromMs - SECOND, run.fromMs))
  return Math.min(...offered.map(({ timing }) => (timing.cron === undefined ? timing.periodMs : 0)))
}
