/**
 * This judges schedules by the manual alone. A model of the state machine copies its rules, and with them its mistakes, so nothing in this
 * folder knows how the cluster decides.
 *
 * A seed plays some hours of three jobs on the test kit, with deployments, edits, pauses, requests, killed hosts, outages and a wrong
 * clock (`episodes.ts`). The jobs note their own runs, and an operator notes what users can see (`history.ts`). The four rules below then
 * read those notes. Where the manual leaves a choice, they accept each one.
 */
import type { JobHistory } from './history.js'
import { beginsOnce } from './rules/begins-once.js'
import { deploymentsAreCalm } from './rules/calm-deployments.js'
import { runsOrHasReason } from './rules/runs-or-has-reason.js'
import { troubleIsShown } from './rules/trouble-is-shown.js'
import type { StoryOptions } from './stage.js'
import { playStory } from './story.js'
import type { RuleBreach, ScheduleViolation } from './violation.js'

const RULES: Record<string, (job: JobHistory) => Iterable<RuleBreach>> = {
  '1 (no time begins twice)': beginsOnce,
  '2 (each time runs, or has a true reason)': runsOrHasReason,
  '3 (a job that has stopped succeeding is failed or overdue)': troubleIsShown,
  '4 (a routine deployment costs no run, and raises no alarm)': deploymentsAreCalm,
}

/** Resolves with the violations in the order of time. Rejects if a node fails, as it does when an invariant is broken. */
export async function judgeSeed(options: StoryOptions): Promise<ScheduleViolation[]> {
  const { seed, level } = options
  const jobs = await playStory(options).catch((cause: unknown) => {
    throw new Error(`seed ${seed} did not reach its end at level ${level}: ${cause}`, { cause })
  })
  const violations = jobs.flatMap((job) =>
    Object.entries(RULES).flatMap(([rule, check]) =>
      Array.from(check(job), (breach) => ({ ...breach, seed, level, rule, job: job.plan.name })),
    ),
  )
  return violations.sort((a, b) => a.atMs - b.atMs)
}
