import type { Lock } from '../../client/index.js'
import type { Clock } from '../../platform/clock.js'
import { EXIT, exitCodeOfSignal } from '../exit-codes.js'
import { endProcesses, runningAt } from './end-processes.js'
import type { ProcessGroup } from './process-group.js'
import { aborted } from './signals.js'

const MARGIN_MS = 2_000
/** Of the TTL. */
const MARGIN_SHARE = 1 / 5
/** Of the TTL; the client allows no more, so that renewals have time to be answered. */
const MARGIN_SHARE_MAX = 1 / 3
/** Of the margin; the rest is for late timers, for the KILL itself, and for clocks that differ. */
const GRACE_SHARE = 0.7
const GRACE_MS_MAX = 30_000
const POLL_MS = 100
/** How long work in the background may go on after its command has ended by itself. */
export const LINGER_MS = 2_000
/** A terminal sends its signals to the command directly, so only the exit code shows them. */
const INTERRUPTED_CODES = (['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGKILL', 'SIGTERM'] as const).map(
  exitCodeOfSignal,
)

export interface SuperviseOptions {
  /** As of `graceMs`. */
  readonly grace: number
  /** After a normal end, work in the background is left alone. */
  readonly leavesRunning: boolean
  /** Whether this process has been asked to stop. */
  isStopping(): boolean
}

export interface JobEnding {
  readonly how: 'exited' | 'interrupted' | 'lost'
  readonly code: number
  /** What the command has left in the background, and what was then sent TERM although nobody had asked this process to stop. */
  readonly leftBehind: readonly string[]
  /** What could not be stopped. */
  readonly survivors: readonly string[]
}

/**
 * How long before the cluster could grant the lock to another client the command is sent TERM, in ms: two seconds or a fifth of
 * the TTL, whichever is more, but at most a third of the TTL.
 */
export function lostMarginMs(ttlMs: number): number {
  return Math.min(Math.max(MARGIN_MS, ttlMs * MARGIN_SHARE), ttlMs * MARGIN_SHARE_MAX)
}

/** From TERM to KILL, in ms. KILL is sent before the margin is used up. */
export function graceMs(ttlMs: number): number {
  return Math.min(lostMarginMs(ttlMs) * GRACE_SHARE, GRACE_MS_MAX)
}

/**
 * Waits until the command has exited. If the lock is lost first, or the command was interrupted, this ends all its processes. After a
 * normal end, it ends only what stays in the command's group, so daemons survive.
 */
export async function supervise(
  group: ProcessGroup,
  lock: Pick<Lock, 'signal' | 'remainingMs'>,
  options: SuperviseOptions,
  clock: Clock,
): Promise<JobEnding> {
  const deadline = watchDeadline(lock, clock)
  const exited = group.exited.then((code) =>
    lock.signal.aborted ? undefined : cleanUp(group, code, options, clock),
  )
  const ending = await Promise.race([exited, aborted(lock.signal)])
  deadline.stop()
  if (ending !== undefined && !lock.signal.aborted) return ending
  const overdueMs = Math.max(0, clock.nowMs() - deadline.atMs())
  const survivors = await endProcesses(group.job, Math.max(0, options.grace - overdueMs), clock)
  return { how: 'lost', code: EXIT.lost, leftBehind: [], survivors }
}

async function cleanUp(
  { job, members }: ProcessGroup,
  code: number,
  { grace, leavesRunning, isStopping }: SuperviseOptions,
  clock: Clock,
): Promise<JobEnding> {
  if (isStopping() || INTERRUPTED_CODES.includes(code)) {
    // A script may also return such a code by itself, as `kill $!; wait $!` does.
    const leftBehind = isStopping() ? [] : job.running()
    return { how: 'interrupted', code, leftBehind, survivors: await endProcesses(job, grace, clock) }
  }
  const leftBehind = leavesRunning ? [] : await runningAt(clock.nowMs() + LINGER_MS, members, clock)
  const survivors = leftBehind.length === 0 ? [] : await endProcesses(members, grace, clock)
  return { how: 'exited', code, leftBehind, survivors }
}

/**
 * Remembers when the lock would have been lost without another renewal. After this process was stopped (SIGSTOP), the loss is
 * noticed late, and the lock itself does not say how late.
 */
function watchDeadline(lock: Pick<Lock, 'remainingMs'>, clock: Clock): { atMs(): number; stop(): void } {
  let atMs = clock.nowMs()
  const poll = () => {
    const leftMs = lock.remainingMs
    if (leftMs > 0) atMs = clock.nowMs() + leftMs
    return clock.after(POLL_MS, () => {
      timer = poll()
    })
  }
  let timer = poll()
  return { atMs: () => atMs, stop: () => timer.cancel() }
}
