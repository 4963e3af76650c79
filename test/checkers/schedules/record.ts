import { RunOutcome, type ScheduleRun } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { JobHistory } from './history.js'
import { timeText } from './spans.js'

export function isSkip(line: ScheduleRun): boolean {
  return line.outcome === RunOutcome.SKIPPED
}

/** The first line that an operator has seen for a time of cron, and when that was. */
export function firstLineFor(
  job: JobHistory,
  dueMs: number,
): { line: ScheduleRun; seenMs: number } | undefined {
  const isFor = (line: ScheduleRun): boolean =>
    !line.manual && (line.firstDueMs || line.dueMs) <= dueMs && dueMs <= line.dueMs
  for (const { atMs, state } of job.sights) {
    const line = atMs < dueMs ? undefined : state.runs.findLast(isFor)
    if (line !== undefined) return { line, seenMs: atMs }
  }
  return undefined
}

export function lineText({ outcome, token, firstDueMs, dueMs, manual, message }: ScheduleRun): string {
  const times = [firstDueMs, dueMs].filter(Boolean).map(timeText).join(' to ')
  const words = [token && `run ${token}`, times && `for ${times}`, manual && 'on request']
  return [...words, RunOutcome[outcome].toLowerCase(), message && `(${message})`].filter(Boolean).join(' ')
}
