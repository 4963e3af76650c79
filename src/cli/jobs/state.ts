/** The state and the inputs of lifecycle.ts. They travel between processes as JSON, and their times are those of `hostMs`. */

/** What is known about a job before it starts. */
export interface JobPlan {
  /** The name of a variable that only this job is given, and that its descendants inherit. */
  readonly mark: string
  /** No process of the job is older, in the unit of the process table. */
  readonly startedAt: number
  /** The time from SIGTERM to SIGKILL when the lock is lost. */
  readonly graceMs: number
  /** After a normal end, work in the background is left alone. */
  readonly leavesRunning: boolean
  /** After the exit code 0, work in the background counts as a part of the job's result. */
  readonly awaitsBackground: boolean
  /** The user's limit for the time from a request to stop to SIGKILL. */
  readonly killAfterMs: number | undefined
  /** The first request to stop goes to every process, not only to the main group. */
  readonly signalsAll: boolean
}

/** The main process, which leads a group of its own. In a terminal, two helpers accompany it: see terminal.ts. */
export interface JobLeader {
  readonly pid: number
  /** It is given if the job shares the session of the terminal. Otherwise the main process leads one. */
  readonly session?: number
  readonly shell?: number
  readonly listener?: number
}

export interface JobProcess {
  /** Unlike a pid, it is never reused. */
  readonly id: string
  readonly pid: number
  readonly parent: number
  readonly group: number
  /** How messages name it. */
  readonly label: string
  readonly ignored: readonly NodeJS.Signals[]
  /** It runs under a second lock within the job, whose wrapper passes signals on to it. */
  readonly isNested: boolean
  /** It or an ancestor has made a new session, as a daemon does. */
  readonly hasLeftSession: boolean
  /** It runs the program `sleep`. */
  readonly isSleep?: boolean
}

/** As for kill(2), a negative pid stands for a group. */
export type SignalOrder = readonly [pid: number, signal: NodeJS.Signals]

export interface JobExit {
  /** It is 128 + n if signal n has ended the main process. */
  readonly code: number
  readonly signal: NodeJS.Signals | null
}

export type JobEvent =
  | { readonly type: 'started'; readonly leader: JobLeader }
  | { readonly type: 'renewed'; readonly lostAtMs: number }
  /** The maximum hold ends at this time. */
  | { readonly type: 'limited'; readonly overdueAtMs: number }
  /** The wrapper wants to give the lock up. Nobody would send a further signal, so the job gets a limited time. */
  | { readonly type: 'dismissed' }
  /** The wrapper has received a signal. */
  | { readonly type: 'signal'; readonly signal: NodeJS.Signals }
  /** The job's group has received a signal directly, as from Ctrl-C. */
  | { readonly type: 'terminal'; readonly signal: NodeJS.Signals }
  | ({ readonly type: 'exited' } & JobExit)
  | { readonly type: 'lost' }
  /** The wrapper is gone. */
  | { readonly type: 'abandoned' }
  /** Only this event checks deadlines. It follows all others that have arrived, which may include a renewal. */
  | { readonly type: 'tick' }

interface TimedSignal {
  readonly signal: NodeJS.Signals
  readonly atMs: number
}

export interface JobState extends JobPlan {
  phase: 'running' | 'lingering' | 'draining' | 'terminating' | 'killing' | 'ended'
  /** The deadline of the phase. */
  untilMs: number
  /** Without another renewal, the lock counts as lost at this time. */
  lostAtMs: number
  overdueAtMs?: number
  /** The job is killed at this time, unless the user has set a limit. */
  dismissedUntilMs?: number
  /** The command has ended in response to a signal that the wrapper has seen. */
  wasSignalled?: boolean
  /** `stepKilled` means that the exit code was 137 or 143, as a script returns it when a signal has ended one of its steps. */
  how: 'exited' | 'stepKilled' | 'stopped' | 'killed' | 'overdue' | 'lost'
  leader?: JobLeader
  hasExited?: true
  /** The command has succeeded, and its work in the background may go on until this time. */
  backgroundUntilMs?: number
  /** That work was ended, so the job has not succeeded. */
  isIncomplete?: true
  isAbandoned?: true
  /** The first request to stop. */
  stop?: TimedSignal
  lastSignal?: TimedSignal
  /** A Ctrl-C that the command may survive, and the `id` of each process in the terminal's session that it has missed. */
  interrupt?: { readonly atMs: number; readonly missed: readonly string[] }
  /** The signal that has asked a process to stop, by the `id` of the process. */
  readonly received: Record<string, NodeJS.Signals>
  /** The processes that the first request to stop has missed, and that still worked some seconds later. */
  missed?: string[]
  /** The workers that are slow to drain. */
  awaited?: string[]
  /** The processes that were ended although the lock was still held. */
  cutOff: string[]
  /** The processes that could not be stopped. */
  survivors: string[]
  /** The daemons that outlive a killed step, and of which the user is warned. */
  spared?: string[]
}

/** Returns true if the job was ended because it may no longer use the lock. */
export function isLoss(how: JobState['how']): how is 'lost' | 'overdue' {
  return how === 'lost' || how === 'overdue'
}

export function initialJobState(plan: JobPlan, lostAtMs: number): JobState {
  return {
    ...plan,
    phase: 'running',
    untilMs: 0,
    lostAtMs,
    how: 'exited',
    received: {},
    cutOff: [],
    survivors: [],
  }
}
