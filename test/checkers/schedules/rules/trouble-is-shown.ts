import { RunOutcome } from '../../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { JobHistory, NotedRun, ScheduleSight } from '../history.js'
import { timeAfter } from '../jobs.js'
import { clusterTrouble, endOfWait, inProgress, SLACK_MS } from '../obstacles.js'
import { endOfPeriod, isForgottenBetween } from '../owed-runs.js'
import { MINUTE, timeText, touches } from '../spans.js'
import { type RuleBreach, runText } from '../violation.js'

const ALARM_MS = MINUTE + SLACK_MS

/** Rule 3. A job has stopped succeeding if its last run has failed, if that hangs, or if the next one is more than a minute late. */
export function* troubleIsShown(job: JobHistory): Generator<RuleBreach> {
  const trouble = clusterTrouble(job)
  let reported: NotedRun | undefined
  for (const sight of job.sights) {
    const { atMs, state } = sight
    if (state.failed || state.overdue || touches(job.pauses, atMs - ALARM_MS, atMs)) continue
    if (touches(trouble, atMs - ALARM_MS, atMs)) continue
    const last = job.runs.findLast(({ fromMs }) => fromMs <= atMs)
    if (last === undefined || last === reported || isForgottenBetween(job, last.fromMs, atMs)) continue
    const found =
      last.toMs > atMs ? hanging(job, last, sight) : (failure(job, last, atMs) ?? standstill(job, last, atMs))
    if (found === undefined) continue
    reported = last
    yield {
      fault: found.fault,
      atMs,
      facts: `it is neither failed nor overdue after ${runText(last)}${found.detail}`,
    }
  }
}

type UnshownTrouble = { readonly fault: string; readonly detail: string } | undefined

function failure(job: JobHistory, last: NotedRun, atMs: number): UnshownTrouble {
  const hasFailed = last.end === 'threw' || last.abort?.isOverrun || (last.end === 'died' && job.plan.strict)
  if (!hasFailed || atMs <= inProgress(job, last).toMs) return undefined
  return { fault: 'a failed run raises no alarm', detail: '' }
}

function hanging(job: JobHistory, run: NotedRun, { atMs, state }: ScheduleSight): UnshownTrouble {
  const successes = state.runs.filter(({ outcome }) => outcome === RunOutcome.SUCCEEDED)
  const longestMs = Math.max(0, ...successes.map(({ startMs, endMs }) => endMs - startMs))
  const offers = job.offers.filter((offer) => touches([offer], run.fromMs, atMs))
  const nextMs = Math.max(
    ...offers.map(({ timing, fromMs }) =>
      timeAfter(timing, timing === run.timing ? run.fromMs : Math.max(fromMs, run.fromMs)),
    ),
  )
  if (atMs <= endOfWait(job, run.fromMs, Math.max(nextMs + ALARM_MS - run.fromMs, 2 * longestMs + SLACK_MS)))
    return undefined
  return {
    fault: 'a hanging run raises no alarm',
    detail: `; the next time was ${timeText(nextMs)}, and the longest success took ${longestMs} ms`,
  }
}

/** Only a time counts that came after the last edit and the last pause, and that neither the last run nor `atLeast` explains. */
function standstill(job: JobHistory, last: NotedRun, atMs: number): UnshownTrouble {
  const { timing } = job.offers.findLast(({ fromMs }) => fromMs <= atMs)!
  const sinceMs = Math.max(
    job.offers.find((offer) => offer.timing === timing)!.fromMs + SLACK_MS,
    job.pauses.findLast(({ fromMs }) => fromMs <= atMs)?.toMs ?? 0,
    inProgress(job, last).toMs,
    endOfWait(job, last.fromMs, job.plan.atLeastMs) + SLACK_MS,
  )
  const dueMs =
    timing.cron === undefined ? Math.max(sinceMs, endOfPeriod(job, last, timing)) : timeAfter(timing, sinceMs)
  if (atMs <= dueMs + ALARM_MS) return undefined
  return { fault: 'a missing run raises no alarm', detail: `, although a run was due at ${timeText(dueMs)}` }
}
