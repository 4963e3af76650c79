/** A wrapper and its supervisor exchange lines of JSON. After an upgrade, a running wrapper of an earlier release starts this supervisor. */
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
  /** An event concerns the job with this mark, or else the newest one. */
  | (JobEvent & { readonly mark?: string })

export interface SupervisorReport {
  /** The report reflects this many orders. */
  readonly handled: number
  /** The new state of one job. Each change of a job has a report of its own. */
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

/** Unlike readline, this drops a last line that the death of the writer has cut off. */
export function readJsonLines<T>(input: Readable, onValue: (value: T) => void): void {
  let rest = ''
  input.setEncoding('utf8').on('data', (text: string) => {
    const lines = (rest + text).split('\n')
    rest = lines.pop()!
    for (const line of lines) onValue(JSON.parse(line))
  })
}

/**
 * During a takeover, a new wrapper finds the supervisor by these titles, of which Linux keeps 15 characters. That needs no writable
 * directory, and cannot outlive the process. Each of the two steps may take the hook's timeout.
 */
export function titlesOf(key: string): [endingHook: string, demoting: string] {
  return [`ending-${key}`, `demote-${key}`]
}
