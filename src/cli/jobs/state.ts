/**
 * The state and the inputs of lifecycle.ts. They pass between processes as JSON, and all times are on the
 * host's monotonic clock.
 */

export interface JobPlan {
  /** The name of an environment variable that is unique to this job, and that its descendants inherit. */
  readonly mark: string
  /** A lower bound on the start times of the job's processes, in the process table's unit. */
  readonly startedAt: number
  /** The time from SIGTERM to SIGKILL when the lock is lost. */
  readonly graceMs: number
  /** True if background processes are left running after a normal exit. */
  readonly leavesRunning: boolean
  /** True if a command that exits with 0 succeeds only once its background processes have finished. */
  readonly awaitsBackground: boolean
  /** The user's limit on the time from a stop request to SIGKILL. */
  readonly killAfterMs: number | undefined
  /** True if the first stop signal goes to every process, not only to the main group. */
  readonly signalsAll: boolean
}

/**
 * The job's main process, which leads its own group. In a terminal, `shell` and `listener` are the pids of
 * its helpers: see terminal.ts.
 */
export interface JobLeader {
  readonly pid: number
  /** The terminal's session, if the job shares it. Otherwise the main process leads its own. */
  readonly session?: number
  readonly shell?: number
  readonly listener?: number
}

export interface JobProcess {
  /** An identifier that, unlike a pid, is never reused. */
  readonly id: string
  readonly pid: number
  readonly parent: number
  readonly group: number
  readonly label: string
  readonly ignored: readonly NodeJS.Signals[]
  /** True if the process belongs to a nested `lockkeeper` job, whose own wrapper forwards signals to it. */
  readonly isNested: boolean
  /** True if the process or an ancestor has created a new session, as daemons do. */
  readonly hasLeftSession: boolean
  readonly isSleep?: boolean
}

/** A signal to send. As in kill(2), a negative pid denotes a process group. */
export type SignalOrder = readonly [pid: number, signal: NodeJS.Signals]

export interface JobExit {
  /** The exit code, or 128 + n if signal n ended the main process. */
  readonly code: number
  readonly signal: NodeJS.Signals | null
}

export type JobEvent =
  | { readonly type: 'started'; readonly leader: JobLeader }
  | { readonly type: 'renewed'; readonly lostAtMs: number }
  /** Sets the time at which `--max-hold` expires. */
  | { readonly type: 'limited'; readonly overdueAtMs: number }
  /**
   * The wrapper wants to give up the lock. No further signal will follow, so the job has limited time to
   * stop.
   */
  | { readonly type: 'dismissed' }
  /** The wrapper has received a signal. */
  | { readonly type: 'signal'; readonly signal: NodeJS.Signals }
  /** The job's group has received a signal directly, as from Ctrl-C. */
  | { readonly type: 'terminal'; readonly signal: NodeJS.Signals }
  | ({ readonly type: 'exited' } & JobExit)
  | { readonly type: 'lost' }
  /** The wrapper is gone. */
  | { readonly type: 'abandoned' }
  /** Only a tick checks deadlines. It is handled after all pending events, which may include a renewal. */
  | { readonly type: 'tick' }

interface TimedSignal {
  readonly signal: NodeJS.Signals
  readonly atMs: number
}

export interface JobState extends JobPlan {
  phase: 'running' | 'lingering' | 'draining' | 'terminating' | 'killing' | 'ended'
  untilMs: number
  /** Without another renewal, the lock counts as lost at this time. */
  lostAtMs: number
  overdueAtMs?: number
  /** The time at which a dismissed job is killed, unless `killAfterMs` is set. */
  dismissedUntilMs?: number
  /** True if the command ended in response to a signal that the wrapper saw. */
  wasSignalled?: boolean
  /**
   * How the job ended. `stepKilled` means exit code 137 or 143, which a script returns when a signal kills
   * one of its commands.
   */
  how: 'exited' | 'stepKilled' | 'stopped' | 'killed' | 'overdue' | 'lost'
  leader?: JobLeader
  hasExited?: true
  /** The deadline for background processes after a successful command. */
  backgroundUntilMs?: number
  /** Set if background work was cut off, which makes the job fail. */
  isIncomplete?: true
  isAbandoned?: true
  stop?: TimedSignal
  lastSignal?: TimedSignal
  /**
   * A Ctrl-C that the command may survive. `missed` lists the processes in the terminal's session that the
   * signal did not reach.
   */
  interrupt?: { readonly atMs: number; readonly missed: readonly string[] }
  /** The stop signal that each process has received, by its `id`. */
  readonly received: Record<string, NodeJS.Signals>
  /** The processes that the first stop request did not reach, and that still ran some seconds later. */
  missed?: string[]
  /** The leftover processes for which the job is still waiting. */
  awaited?: string[]
  /** The processes that were ended although the lock was still held. */
  cutOff: string[]
  /** The processes that could not be stopped. */
  survivors: string[]
  /** The daemons that were left running after `stepKilled`, for a warning. */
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
