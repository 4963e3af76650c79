import type { ScheduleRun } from '../../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { JobHistory } from '../history.js'
import { isTimeOf, timeAfter } from '../jobs.js'
import {
  chanceBetween,
  clusterTrouble,
  cooldowns,
  inProgress,
  SLACK_MS,
  withinAtLeast,
  withoutHost,
} from '../obstacles.js'
import { requestOf } from '../owed-runs.js'
import { HOUR, SECOND, span, type TimeSpan, touches } from '../spans.js'

/** A time that the record calls skipped. The cluster has decided that between `dueMs` and `seenMs`. */
export interface SkippedTime {
  readonly job: JobHistory
  readonly line: ScheduleRun
  readonly dueMs: number
  readonly seenMs: number
}

/** The reasons as users read them, each with the test of its truth. */
const REASONS: readonly [RegExp, (skip: SkippedTime) => boolean][] = [
  [/run before it has not ended/, (skip) => met(skip, runsBefore(skip))],
  [/is suspended/, (skip) => met(skip, skip.job.pauses)],
  [/is held/, (skip) => met(skip, [...skip.job.holds, ...cooldowns(skip.job)])],
  [/minimum distance/, (skip) => met(skip, withinAtLeast(skip.job))],
  [/cluster was unavailable/, (skip) => met(skip, clusterTrouble(skip.job))],
  [/no host was waiting/, (skip) => met(skip, [...withoutHost(skip.job), ...hostsAway(skip.job)])],
  [/no host offers this time/, (skip) => !isStillOffered(skip)],
  [/within an hour/, ({ dueMs, seenMs }) => seenMs >= dueMs + HOUR],
  [/later run became due/, hasLaterTime],
]

/** A reason that is not in the list counts as false. So does any reason for a time that has had its chance. */
export function isReasonTrue(skip: SkippedTime): boolean {
  const { job, line, dueMs } = skip
  const isTrue = REASONS.find(([words]) => words.test(line.message))?.[1]
  const decidedMs = Math.min(skip.seenMs, line.endMs)
  const hadChance = job.offers.some(
    ({ timing, fromMs, toMs }) =>
      isTimeOf(timing, dueMs) && chanceBetween(job, Math.max(dueMs, fromMs), Math.min(decidedMs, toMs)),
  )
  return isTrue?.(skip) === true && !hadChance
}

function met({ dueMs, seenMs }: SkippedTime, spans: readonly TimeSpan[]): boolean {
  return touches(spans, dueMs - SECOND, seenMs)
}

/**
 * A host that has ended its run during an outage needs a moment afterwards to say so. A run that gave up has no result, so it lasts until
 * its session expires. That excuses only a time in that moment, and none that was due during the outage.
 */
function runsBefore({ job, dueMs }: SkippedTime): TimeSpan[] {
  const before = job.runs.filter((run) => (run.dueMs ?? 0) < dueMs || requestOf(job, run) !== undefined)
  const returns = job.shared.outages.flatMap((outage) =>
    before
      .filter(({ toMs }) => touches([outage], toMs, toMs + SECOND))
      .map(({ end }) =>
        span(outage.toMs - SECOND, outage.toMs + SLACK_MS + (end === 'gave up' ? job.shared.ttlMs : 0)),
      )
      .filter((moment) => touches([moment], dueMs)),
  )
  return [...before.map((run) => inProgress(job, run)), ...returns]
}

/** A host does not wait while it has no session, or while its aborted run goes on. */
function hostsAway(job: JobHistory): TimeSpan[] {
  const aborted = job.runs.flatMap(({ abort, toMs }) =>
    abort === undefined ? [] : [span(abort.atMs, toMs + SECOND)],
  )
  return [...clusterTrouble(job), ...aborted]
}

function isStillOffered({ job, line, dueMs }: SkippedTime): boolean {
  return job.offers.some((offer) => isTimeOf(offer.timing, dueMs) && touches([offer], line.endMs))
}

function hasLaterTime({ job, dueMs, seenMs }: SkippedTime): boolean {
  const known = job.offers.filter(({ fromMs }) => fromMs <= seenMs)
  const current = [
    known.findLast(({ fromMs }) => fromMs <= dueMs)!,
    ...known.filter(({ toMs }) => toMs >= dueMs),
  ]
  return current.some(({ timing }) => timing.cron === undefined || timeAfter(timing, dueMs) <= seenMs)
}
