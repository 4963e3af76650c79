/**
 * The manual lets a due run wait for these things only. Each span is as long as the manual allows, so outside all of them a due run must
 * begin.
 */
import type { JobHistory, NotedRun, SharedHistory } from './history.js'
import { gapsIn, SECOND, span, type TimeSpan, timeText, touches } from './spans.js'

/** A few requests, an election or an offer to a dead host take less than this. */
export const SLACK_MS = 5 * SECOND
/** A run has had its chance if nothing was in its way for this long. */
const CHANCE_MS = 15 * SECOND
/** The leader keeps the report of a clock for this long. */
const CLOCK_REPORT_MS = 10 * SECOND

/** After an outage, clients need a moment to return, and the sessions that they have given up need their TTL to expire. */
export function clusterTrouble({ shared }: JobHistory): TimeSpan[] {
  return [
    ...shared.outages.map(({ fromMs, toMs }) => span(fromMs - SECOND, toMs + shared.ttlMs + 2 * SLACK_MS)),
    ...shared.slowClocks.map(({ fromMs, toMs }) => span(fromMs, toMs + CLOCK_REPORT_MS)),
  ]
}

export function withoutHost({ offers }: JobHistory): TimeSpan[] {
  return gapsIn(
    span(0),
    offers.map(({ fromMs, toMs }) => span(fromMs + SECOND, toMs - SECOND)),
  )
}

/** The time in which the cluster may take the run to be in progress. It learns of a death only when the session expires. */
export function inProgress({ shared }: JobHistory, { fromMs, toMs, end }: NotedRun): TimeSpan {
  if (end !== 'died') return span(fromMs - SECOND, toMs + SECOND)
  return span(fromMs - SECOND, afterTtl(shared, toMs))
}

/** When the session of a run expires, its name is in cooldown for another TTL, as that of a key of `once` is. */
export function cooldowns({ runs, shared }: JobHistory): TimeSpan[] {
  return runs.flatMap((run) => {
    const lostMs = shared.outages.map(({ fromMs }) => fromMs).filter((atMs) => touches([run], atMs))
    if (run.end === 'died') lostMs.push(run.toMs)
    return lostMs.map((atMs) => span(atMs, afterTtl(shared, afterTtl(shared, atMs))))
  })
}

/** A TTL begins again after an outage. */
function afterTtl({ outages, ttlMs }: SharedHistory, fromMs: number): number {
  let endMs = fromMs + ttlMs + SLACK_MS
  for (const outage of outages) if (touches([outage], fromMs, endMs)) endMs = outage.toMs + ttlMs + SLACK_MS
  return endMs
}

export function withinAtLeast(job: JobHistory): TimeSpan[] {
  const { atLeastMs } = job.plan
  if (atLeastMs === 0) return []
  return job.runs.map(({ fromMs }) => span(fromMs - SECOND, endOfWait(job, fromMs, atLeastMs) + SECOND))
}

/** A wait may end late by as much as a clock was slow meanwhile. */
export function endOfWait({ shared }: JobHistory, fromMs: number, waitMs: number): number {
  let endMs = fromMs + waitMs
  for (const slow of shared.slowClocks)
    if (slow.toMs + CLOCK_REPORT_MS >= fromMs && slow.fromMs <= endMs) endMs += slow.behindMs
  return endMs
}

export function interventions({ pauses, holds }: JobHistory): TimeSpan[] {
  return [...pauses, ...holds]
}

/** The first stretch between the two moments in which a due run would have had to begin. `atLeast` holds up no request. */
export function chanceBetween(
  job: JobHistory,
  fromMs: number,
  toMs: number,
  atLeast: 'counts' | 'is ignored' = 'counts',
): TimeSpan | undefined {
  if (!(toMs - fromMs >= CHANCE_MS)) return undefined
  const obstacles = [
    ...clusterTrouble(job),
    ...withoutHost(job),
    ...interventions(job),
    ...cooldowns(job),
    ...job.runs.map((run) => inProgress(job, run)),
    ...(atLeast === 'counts' ? withinAtLeast(job) : []),
  ]
  const gaps = gapsIn(span(fromMs, Math.min(toMs, job.shared.endMs)), obstacles)
  return gaps.find((gap) => gap.toMs - gap.fromMs >= CHANCE_MS)
}

export function chanceText({ fromMs, toMs }: TimeSpan): string {
  return `nothing was in its way from ${timeText(fromMs)} to ${timeText(toMs)}`
}
