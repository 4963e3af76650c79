/** A wrapper and its supervisor exchange these as lines of JSON. Their times are those of `hostMs`. */
import type { Readable } from 'node:stream'
import type { LineProcesses, ShellLine } from './hooks.js'
import type { JobEvent, JobState } from './state.js'

/** With this name, the supervisor outlives `killall node` and `pkill lockkeeper`. */
export const SUPERVISOR_TITLE = 'job-supervisor'
/** With this argument, the supervisor has the wrapper's stdout and stderr as its descriptors 3 and 4. */
export const WITH_OUTPUT = '--with-output'

/** The host is owed a run of `--on-lost`. */
export interface OwedDemotion {
  /** The supervisor takes over at most once for each number. */
  readonly number: number
  /** It identifies the name and the value. */
  readonly key: string
  readonly hook: ShellLine
  /** Without another message, the wrapper counts as frozen at this time. */
  readonly dueAtMs: number
  /** The hook that the wrapper runs, or is about to start. */
  readonly running:
    | (LineProcesses & { readonly flag: ShellLine['flag']; readonly untilMs: number })
    | undefined
}

/** The supervisor has taken over a demotion. */
export interface TakenDemotion {
  readonly number: number
  /** It is set when the hook has ended. */
  readonly isOk?: boolean
}

export type SupervisorOrder =
  | { readonly type: 'job'; readonly state: JobState }
  | { readonly type: 'demotion'; readonly owed: OwedDemotion | undefined }
  | JobEvent

export interface SupervisorReport {
  /** The report reflects this many orders. */
  handled: number
  job?: JobState
  demotion?: TakenDemotion
}

/** Lets this process outlive its wrapper. Returns the function that writes a report, unless that equals the last one. */
export function becomeSupervisor(): (report: object) => void {
  process.title = SUPERVISOR_TITLE
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGUSR1', 'SIGUSR2'])
    process.on(signal, () => {})
  process.stdin.on('error', () => {})
  process.stdout.on('error', () => {})
  let lastLine = ''
  return (report) => {
    const line = `${JSON.stringify(report)}\n`
    if (line !== lastLine) process.stdout.write(line)
    lastLine = line
  }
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

/** Each of these steps may take the hook's timeout. Linux keeps 15 characters of a title. */
export function titlesOf(key: string): [endingHook: string, demoting: string] {
  return [`ending-${key}`, `demote-${key}`]
}
