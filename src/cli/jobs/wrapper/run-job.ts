import { setTimeout } from 'node:timers/promises'
import { hostMs, systemClock, type Timer } from '../../../platform/clock.js'
import { untilAborted } from '../../../platform/pause.js'
import { EXIT } from '../../exit-codes.js'
import { InterruptedError, type SignalForwarder } from '../../process/signals.js'
import { isLoss, type JobState } from '../state.js'
import { environmentOfJob } from './environment.js'
import type { WrappedJob } from './job.js'
import type { JobLimit } from './job-limit.js'
import type { JobLocks } from './job-locks.js'
import type { OutputCopy } from './output-copy.js'
import type { RemoteJob } from './remote-job.js'
import { startJob } from './start.js'
import type { Supervisors } from './supervisors.js'

const POLL_MS = 100
/** How long to wait for the main process to exit when some processes could not be stopped. */
const EXIT_MS = 1_000
/** These signals are forwarded to a job, but are not stop requests. */
const OTHER_SIGNALS = ['SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGWINCH'] as const

export interface JobEnding
  extends Pick<JobState, 'how' | 'cutOff' | 'survivors' | 'spared' | 'wasSignalled' | 'isIncomplete'> {
  readonly code: number
  /** The signal that has ended the main process. */
  readonly signal: NodeJS.Signals | null
}

export interface JobWrapper {
  readonly signals: Pick<SignalForwarder, 'to' | 'interrupted'>
  readonly supervisors: Supervisors
}

export interface JobControls {
  readonly limit: JobLimit
  readonly output?: OutputCopy
  /** Aborting this signal asks the job to stop, and kills it if it does not. */
  readonly dismissal?: AbortSignal
}

/**
 * Starts the job, and reports events to the supervisor until the job ends. Rejects with an `InterruptedError`
 * if a stop signal arrives before the start.
 */
export async function runJob(
  held: JobLocks,
  job: WrappedJob,
  { signals, supervisors }: JobWrapper,
  { limit, output, dismissal }: JobControls,
  onState: (state: JobState) => void,
): Promise<JobEnding> {
  signals.interrupted.throwIfAborted()
  const starting = new AbortController()
  const early: NodeJS.Signals[] = []
  let forward = (signal: NodeJS.Signals): void => void early.push(signal)
  signals.to((signal) => {
    starting.abort(new InterruptedError(signal, 'the supervisor of the command'))
    forward(signal)
  })
  if (job.isolation === undefined) sendOtherSignalsTo((signal) => forward(signal))
  const supervisor = await supervisors.take(job, starting.signal)
  const ended = new Promise<JobState>((resolve) => {
    supervisor.follow((state) => (state.phase === 'ended' ? resolve(state) : onState(state)))
  })
  const renewals = reportRenewals(held, supervisor)
  limit.onMoved = () => supervisor.notify({ type: 'limited', overdueAtMs: limit.atMs })
  if (limit.atMs < Infinity) limit.onMoved()
  try {
    const { leader, exited, readOutput } = await startJob({
      command: job.command,
      isolation: job.isolation,
      env: { ...environmentOfJob(held, job.variables), ...limit.variables, ...supervisor.marks },
      output,
      assertHeld: () => {
        starting.signal.throwIfAborted()
        held.assertHeld()
      },
      onTerminalSignal: (signal) => supervisor.notify({ type: 'terminal', signal }),
    })
    supervisor.notify({ type: 'started', leader })
    forward = (signal) => supervisor.notify({ type: 'signal', signal })
    for (const signal of early) forward(signal)
    if (dismissal !== undefined)
      void untilAborted(dismissal).then(() => supervisor.notify({ type: 'dismissed' }))
    void exited.then((exit) => {
      if (held.remainingMs === 0) supervisor.notify({ type: 'lost' })
      supervisor.notify({ type: 'exited', ...exit })
    })
    const state = await ended
    // Wait for the main process to exit, because it may still own the terminal.
    const exiting = state.survivors.length === 0 ? exited : Promise.race([exited, setTimeout(EXIT_MS)])
    const [exit] = await Promise.all([exiting, readOutput()])
    const code = state.isIncomplete ? undefined : exit?.code
    return {
      ...state,
      signal: exit?.signal ?? null,
      code: isLoss(state.how) ? EXIT.lost : (code ?? EXIT.fatal),
    }
  } finally {
    renewals.cancel()
    supervisor.dismiss()
  }
}

let onOtherSignal: ((signal: NodeJS.Signals) => void) | undefined

/** The listeners are never removed, so that a late signal cannot kill the wrapper before the release. */
function sendOtherSignalsTo(forward: (signal: NodeJS.Signals) => void): void {
  if (onOtherSignal === undefined)
    for (const signal of OTHER_SIGNALS) process.on(signal, () => onOtherSignal?.(signal))
  onOtherSignal = forward
}

/**
 * Reports each new deadline of the lock, and its loss. Polls faster near the deadline, so that a late renewal
 * still counts.
 */
function reportRenewals(held: JobLocks, supervisor: RemoteJob): Timer {
  let reportedMs = 0
  let timer: Timer | undefined
  const poll = (): void => {
    const [nowMs, leftMs] = [hostMs(systemClock), held.remainingMs]
    if (leftMs === 0 || leftMs === Number.POSITIVE_INFINITY) return
    if (Math.abs(nowMs + leftMs - reportedMs) > 1) {
      reportedMs = nowMs + leftMs
      supervisor.notify({ type: 'renewed', lostAtMs: reportedMs })
    }
    timer = systemClock.after(Math.min(POLL_MS, leftMs / 4), poll)
  }
  poll()
  held.signal.addEventListener('abort', () => supervisor.notify({ type: 'lost' }), { once: true })
  return { cancel: () => timer?.cancel() }
}
