import { RunOutcome } from '../../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { JobHistory } from '../history.js'
import { isTimeOf, timeAfter, timingText } from '../jobs.js'
import { chanceBetween, chanceText, interventions, SLACK_MS } from '../obstacles.js'
import { endOfPeriod, isForgottenBetween, mustBeRepeated, owedTimes } from '../owed-runs.js'
import { firstLineFor, isSkip, lineText } from '../record.js'
import { HOUR, SECOND, timeText, touches } from '../spans.js'
import { type RuleBreach, runText } from '../violation.js'
import { isReasonTrue } from './reasons.js'

const NEVER = Number.POSITIVE_INFINITY
const RECORD_LINES = 20

/** Rule 2, for each way in which a run becomes due. */
export function* runsOrHasReason(job: JobHistory): Generator<RuleBreach> {
  yield* times(job)
  yield* periods(job)
  yield* repeats(job)
  yield* requests(job)
  yield* realRunsStay(job)
}

function* times(job: JobHistory): Generator<RuleBreach> {
  for (const dueMs of owedTimes(job)) {
    const run = job.runs.find((each) => each.dueMs === dueMs)
    const seen = run === undefined ? firstLineFor(job, dueMs) : undefined
    if (run !== undefined) {
      const chance = chanceBetween(job, dueMs, run.fromMs)
      if (chance)
        yield { fault: 'a run begins late', atMs: dueMs, facts: `${runText(run)}: ${chanceText(chance)}` }
    } else if (seen === undefined) {
      if (!mayLackLine(job, dueMs))
        yield { fault: 'a time has neither a run nor a line', atMs: dueMs, facts: 'its hosts name this time' }
    } else if (
      isSkip(seen.line) ? !isReasonTrue({ job, dueMs, ...seen }) : !wasLostOnItsWay(job, seen.line)
    ) {
      const fault = `a reason is false: ${seen.line.message}`
      const last = job.runs.findLast(({ fromMs }) => fromMs <= dueMs)
      const facts = `the record says "${lineText(seen.line)}"; the last was ${last ? runText(last) : 'no run'}`
      yield { fault, atMs: dueMs, facts }
    }
  }
}

/** The time still waits at the end of the story, or was forgotten or edited away while it waited. */
function mayLackLine(job: JobHistory, dueMs: number): boolean {
  const endMs = chanceBetween(job, dueMs, NEVER)?.fromMs ?? NEVER
  const nextMs = job.runs.find((run) => run.fromMs > dueMs && (run.dueMs ?? NEVER) > dueMs)?.fromMs ?? NEVER
  const untilMs = Math.min(endMs, nextMs)
  if (isForgottenBetween(job, dueMs, untilMs)) return true
  // The state shows only the first of the runs that wait, which may be a repeat.
  if (untilMs === NEVER && job.sights.at(-1)?.state.pendingMs) return true
  return job.offers.some(
    ({ fromMs, timing }) => dueMs < fromMs && fromMs <= untilMs && !isTimeOf(timing, dueMs),
  )
}

/** The cluster has begun a run, and a crash has kept that from its host. */
function wasLostOnItsWay(
  { shared, offers }: JobHistory,
  line: { outcome: RunOutcome; startMs: number },
): boolean {
  const crashes = [...shared.outages.map(({ fromMs }) => fromMs), ...offers.map(({ toMs }) => toMs)]
  return (
    line.outcome === RunOutcome.INTERRUPTED && crashes.some((atMs) => Math.abs(atMs - line.startMs) < SECOND)
  )
}

function* periods(job: JobHistory): Generator<RuleBreach> {
  for (const [k, last] of [undefined, ...job.runs].entries()) {
    const nextMs = job.runs[k]?.fromMs ?? NEVER
    for (const { timing, fromMs, toMs } of job.offers) {
      if (timing.cron !== undefined) continue
      const dueMs = Math.max(fromMs, last === undefined ? 0 : endOfPeriod(job, last, timing))
      const chance = chanceBetween(job, dueMs, Math.min(toMs, nextMs))
      if (chance === undefined) continue
      const isShorter = last !== undefined && last.timing.periodMs > timing.periodMs
      const after = last === undefined ? 'no run' : `${runText(last)} with ${timingText(last.timing)}`
      yield {
        fault: isShorter ? 'a shorter period does not apply' : 'a period ends without a run',
        atMs: dueMs,
        facts: `a host offers ${timingText(timing)} after ${after}, and ${chanceText(chance)}`,
      }
      break
    }
  }
}

/** A repeat ends its wait when a later time is due, after an hour, or when somebody pauses, holds, forgets or edits the schedule. */
function* repeats(job: JobHistory): Generator<RuleBreach> {
  for (const [k, run] of job.runs.entries()) {
    if (!mustBeRepeated(job, run)) continue
    const { dueMs, timing, toMs: endedMs } = run
    const next = job.runs[k + 1]
    const lostMs = Math.min(endedMs, run.abort?.atMs ?? NEVER)
    const queuesSinceMs = job.plan.whenLate === 'queue' ? run.fromMs : lostMs
    const untilMs = Math.min(
      next?.fromMs ?? NEVER,
      timing.cron === undefined ? NEVER : Math.min(timeAfter(timing, queuesSinceMs), lostMs + HOUR),
      job.offers.find(
        (offer) =>
          offer.toMs > endedMs && offer.timing.cron !== timing.cron && !isTimeOf(offer.timing, dueMs ?? 1),
      )?.fromMs ?? NEVER,
    )
    const chance = chanceBetween(job, endedMs, untilMs)
    if (chance === undefined || touches(interventions(job), lostMs, chance.fromMs + SECOND)) continue
    if (isForgottenBetween(job, lostMs, chance.toMs)) continue
    const isLong = dueMs !== undefined && chance.fromMs > dueMs + HOUR
    yield {
      fault: `${isLong ? 'a long' : 'an interrupted'} run is not repeated`,
      atMs: endedMs,
      facts: `${runText(run)} may be repeated, and ${chanceText(chance)}; atLeast is ${job.plan.atLeastMs} ms`,
    }
  }
}

function* requests(job: JobHistory): Generator<RuleBreach> {
  for (const { atMs } of job.requests) {
    const fault = 'an accepted request runs nothing'
    const nextMs = job.runs.find(({ fromMs }) => fromMs >= atMs)?.fromMs ?? NEVER
    const lines = job.sights.find((sight) => sight.atMs > atMs)?.state.runs ?? []
    const skipped = lines.find((line) => line.manual && isSkip(line) && line.endMs >= atMs)
    const chance = chanceBetween(job, atMs, Math.min(nextMs, atMs + HOUR), 'is ignored')
    if (skipped !== undefined) yield { fault, atMs, facts: `the record says "${lineText(skipped)}"` }
    else if (chance !== undefined && !isForgottenBetween(job, atMs, chance.toMs))
      yield { fault, atMs, facts: chanceText(chance) }
  }
}

/** A line that nobody can read any more is no line. Times that are skipped for one reason must not push out every run. */
function* realRunsStay(job: JobHistory): Generator<RuleBreach> {
  for (const { atMs, state } of job.sights) {
    const { runs: lines } = state
    if (lines.length < RECORD_LINES) continue
    if (
      !lines.every(
        (line) => isSkip(line) && !line.manual && line.dueMs > 0 && line.message === lines[0]!.message,
      )
    )
      continue
    const sinceMs = lines.at(-1)!.dueMs
    if (job.runs.some(({ fromMs }) => fromMs >= sinceMs - SLACK_MS && fromMs <= lines[0]!.endMs)) continue
    const facts = `all ${lines.length} lines since ${timeText(sinceMs)} say "${lines[0]!.message}"`
    return yield { fault: 'skips erase every real run', atMs, facts }
  }
}
