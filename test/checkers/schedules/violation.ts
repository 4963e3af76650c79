import type { NotedRun } from './history.js'
import { timeText } from './spans.js'

/** What a rule has found in the history of one job. */
export interface RuleBreach {
  /** A few fixed words for the kind of fault. */
  readonly fault: string
  readonly atMs: number
  readonly facts: string
}

export interface ScheduleViolation extends RuleBreach {
  readonly seed: number
  readonly level: number
  readonly rule: string
  readonly job: string
}

export function violationText({ seed, level, rule, job, fault, atMs, facts }: ScheduleViolation): string {
  return [
    `seed ${seed}, rule ${rule}: ${fault}`,
    `  "${job}" at ${timeText(atMs)}: ${facts}`,
    `  replay: npm run judge -- --from ${seed} --seeds 1 --level ${level} --trace`,
  ].join('\n')
}

export function runText({ token, dueMs, host, fromMs, toMs, end }: NotedRun): string {
  const due = dueMs === undefined ? '' : ` for ${timeText(dueMs)}`
  const ending = end === undefined ? 'has not ended' : `${end} at ${timeText(toMs)}`
  return `run ${token}${due} (began on ${host} at ${timeText(fromMs)}, ${ending})`
}
