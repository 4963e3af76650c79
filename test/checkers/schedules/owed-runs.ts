import type { JobHistory, NotedRequest, NotedRun, ScheduleSight } from './history.js'
import { isTimeOf, type JobTiming } from './jobs.js'
import { endOfWait, inProgress } from './obstacles.js'
import { MINUTE, SECOND } from './spans.js'

/** The times of cron that a host offered, or that the hosts before and after a gap both name. */
export function owedTimes(job: JobHistory): number[] {
  const { offers, shared } = job
  const times: number[] = []
  for (let ms = Math.ceil(offers[0]!.fromMs / MINUTE) * MINUTE; ms < shared.endMs - MINUTE; ms += MINUTE) {
    const before = offers.filter(({ fromMs }) => fromMs < ms - SECOND)
    const living = before.filter(({ toMs }) => toMs > ms + SECOND)
    const around = [before.at(-1), offers[before.length]]
    const isOwed =
      living.some(({ timing }) => isTimeOf(timing, ms)) ||
      around.every((offer) => offer !== undefined && isTimeOf(offer.timing, ms))
    if (isOwed && !isForgottenBetween(job, ms - SECOND, ms + SECOND)) times.push(ms)
  }
  return times
}

/** The latest moment at which a period becomes due after this run. After a run that has outlasted it, that is its next multiple. */
export function endOfPeriod(job: JobHistory, run: NotedRun, { periodMs }: JobTiming): number {
  const dueMs = endOfWait(job, run.fromMs, periodMs)
  const outage = job.shared.outages.find(
    ({ fromMs, toMs }) => fromMs - SECOND <= run.toMs && run.toMs <= toMs + job.shared.ttlMs,
  )
  const endMs = Math.max(inProgress(job, run).toMs, outage === undefined ? 0 : outage.toMs + job.shared.ttlMs)
  const hasOutlasted = endMs >= run.fromMs + periodMs && job.plan.whenLate === 'skip'
  return hasOutlasted ? Math.max(dueMs, endOfWait(job, endMs, periodMs)) : dueMs
}

/** The request that this run answers: the run is the first after it, and the record says so. */
export function requestOf({ requests, runs, sights }: JobHistory, run: NotedRun): NotedRequest | undefined {
  const sinceMs = runs[runs.indexOf(run) - 1]?.fromMs ?? 0
  const request = requests.findLast(({ atMs }) => sinceMs < atMs && atMs <= run.fromMs)
  const isShownAsManual = ({ state }: ScheduleSight): boolean =>
    [state.running, ...state.runs].some((line) => line?.token === run.token && line.manual)
  return request !== undefined && sights.some(isShownAsManual) ? request : undefined
}

export function isForgottenBetween({ forgottenAtMs }: JobHistory, fromMs: number, toMs: number): boolean {
  return forgottenAtMs.some((atMs) => fromMs <= atMs && atMs <= toMs)
}

/** True if the run has neither succeeded nor failed by itself, or its host has lost it before that. */
export function wasInterrupted({ end, abort }: NotedRun): boolean {
  return end === 'died' || abort !== undefined
}

export function mustBeRepeated({ plan }: JobHistory, { end, abort }: NotedRun): boolean {
  if (abort?.isOverrun) return false
  return end === 'declared not done' || (!plan.strict && (end === 'died' || end === 'gave up'))
}
