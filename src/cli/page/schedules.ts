import { RunOutcome, type ScheduleRun, type ScheduleState } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { runsOf, troubleFirst } from '../printing/schedules.js'
import { CALLS } from './calls.js'
import type { Nodes } from './nodes.js'

const PAGE_SIZE = 1_000

/** Reads all schedules, and sorts those in trouble first. */
export async function readSchedules(nodes: Nodes): Promise<ScheduleState[]> {
  const all: ScheduleState[] = []
  for (let hasMore = true; hasMore;) {
    const after = all.at(-1)?.name ?? ''
    const page = await nodes.call(CALLS.listSchedules, { prefix: '', after, pageSize: PAGE_SIZE })
    all.push(...page.schedules)
    hasMore = page.hasMore && page.schedules.length > 0
  }
  return troubleFirst(all)
}

/** True if the run failed or was interrupted, and no later run has repeated its cron time. */
export function mayRunAgain(run: ScheduleRun, schedule: ScheduleState): boolean {
  const hasFailed = run.outcome === RunOutcome.FAILED || run.outcome === RunOutcome.INTERRUPTED
  const hasTime = run.dueMs > 0 && schedule.times.some(({ cron }) => cron !== '')
  const newest = runsOf(schedule).find(
    ({ dueMs, outcome }) => dueMs === run.dueMs && outcome !== RunOutcome.SKIPPED,
  )
  return hasFailed && hasTime && run === newest
}
