import { setTimeout } from 'node:timers/promises'
import { hostMs, systemClock, type Timer } from '../../platform/clock.js'
import { EXIT } from '../exit-codes.js'
import type { CliSession } from '../running/session.js'
import { environmentOfJob } from './environment.js'
import type { JobLocks } from './job-locks.js'
import type { OutputCopy } from './output.js'
import { startJob } from './start.js'
import type { JobState } from './state.js'
import type { JobSupervisor } from './supervisor.js'

const POLL_MS = 100
/** How long to wait for the exit of a main process that could not be stopped. */
const EXIT_MS = 1_000
/** These are forwarded too, but do not ask a job to stop. */
const OTHER_SIGNALS = ['SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGWINCH'] as const

export interface JobEnding extends Pick<JobState, 'how' | 'cutOff' | 'survivors' | 'spared'> {
  readonly code: number
  /** The signal that has ended the main process. */
  readonly signal: NodeJS.Signals | null
}

/** The wrapper's part: it starts the job, and reports what happens to the supervisor until the job has ended. */
export async function runJob(
  held: JobLocks,
  command: readonly string[],
  { signals, supervisors }: CliSession,
  { output, onState }: { output: OutputCopy | undefined; onState(state: JobState): void },
): Promise<JobEnding> {
  const early: NodeJS.Signals[] = signals.interrupted.aborted ? ['SIGTERM'] : []
  let forward = (signal: NodeJS.Signals): void => void early.push(signal)
  signals.to((signal) => forward(signal))
  // These listeners stay, so that a late signal does not prevent the release.
  for (const signal of OTHER_SIGNALS) process.on(signal, () => forward(signal))
  const supervisor = await supervisors.take()
  const ended = new Promise<JobState>((resolve) => {
    supervisor.follow((state) => (state.phase === 'ended' ? resolve(state) : onState(state)))
  })
  const renewals = reportRenewals(held, supervisor)
  try {
    const { leader, exited } = await startJob({
      command,
      env: { ...environmentOfJob(held), [supervisor.mark]: '1' },
      output,
      assertHeld: () => held.assertHeld(),
      onTerminalSignal: (signal) => supervisor.notify({ type: 'terminal', signal }),
    })
    supervisor.notify({ type: 'started', leader })
    forward = (signal) => supervisor.notify({ type: 'signal', signal })
    for (const signal of early) forward(signal)
    void exited.then((exit) => {
      if (held.remainingMs === 0) supervisor.notify({ type: 'lost' })
      supervisor.notify({ type: 'exited', ...exit })
    })
    const state = await ended
    // Until it has exited, the command may have the terminal.
    const exiting = state.survivors.length === 0 ? exited : Promise.race([exited, setTimeout(EXIT_MS)])
    const [exit] = await Promise.all([exiting, output?.close()])
    return {
      ...state,
      signal: exit?.signal ?? null,
      code: state.how === 'lost' ? EXIT.lost : (exit?.code ?? EXIT.fatal),
    }
  } finally {
    renewals.cancel()
    supervisor.dismiss()
  }
}

/** Reports each new deadline of the lock, and its loss. Near the deadline it looks more often, so that a late renewal still counts. */
function reportRenewals(held: JobLocks, supervisor: JobSupervisor): Timer {
  let reportedMs = 0
  let timer: Timer | undefined
  const poll = (): void => {
    const [nowMs, leftMs] = [hostMs(systemClock), held.remainingMs]
    if (leftMs === 0) return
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
