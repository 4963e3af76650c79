/**
 * A wrapper and its supervisor exchange lines of JSON. The protocol must stay compatible, because an older
 * wrapper may start this supervisor after an upgrade.
 */
import type { Readable } from 'node:stream'
import type { DemotionState, DemotionTakeover } from './demotion.js'
import type { JobEvent, JobState } from './state.js'

/** With this name, the supervisor outlives `killall node` and `pkill lockkeeper`. */
export const SUPERVISOR_TITLE = 'job-supervisor'
/** With this argument, the supervisor has the wrapper's stdout and stderr as its descriptors 3 and 4. */
export const WITH_OUTPUT = '--with-output'

export type SupervisorOrder =
  | { readonly type: 'job'; readonly state: JobState }
  | { readonly type: 'demotion'; readonly owed: DemotionState | undefined }
  /** An event for the job that `mark` identifies, by default the newest job. */
  | (JobEvent & { readonly mark?: string })

export interface SupervisorReport {
  /** The number of orders that the supervisor has handled. */
  readonly handled: number
  /** The new state of one job. Each change is reported separately. */
  readonly job?: JobState | undefined
  readonly demotion?: DemotionTakeover | undefined
}

/** Lets this process outlive its wrapper. Returns the function that writes a report. */
export function becomeSupervisor(): (report: SupervisorReport) => void {
  process.title = SUPERVISOR_TITLE
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGUSR1', 'SIGUSR2'])
    process.on(signal, () => {})
  process.stdin.on('error', () => {})
  process.stdout.on('error', () => {})
  return (report) => void process.stdout.write(`${JSON.stringify(report)}\n`)
}

/** Unlike readline, this drops an incomplete last line, as left by a writer that died. */
export function readJsonLines<T>(input: Readable, onValue: (value: T) => void): void {
  let rest = ''
  input.setEncoding('utf8').on('data', (text: string) => {
    const lines = (rest + text).split('\n')
    rest = lines.pop()!
    for (const line of lines) onValue(JSON.parse(line))
  })
}

/**
 * Returns the supervisor's process titles while it ends the wrapper's hook and while it runs `--on-lost`. A
 * new wrapper finds the supervisor by them. They must fit in Linux's 15 characters.
 */
export function titlesOf(key: string): [endingHook: string, demoting: string] {
  return [`ending-${key}`, `demote-${key}`]
}
