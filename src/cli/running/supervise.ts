import type { Lock } from '../../client/index.js'
import type { Clock } from '../../platform/clock.js'
import { EXIT } from '../exit-codes.js'
import { endGroup } from './end-group.js'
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
 * Waits until the command has exited and ends what it left running in its group: nothing of it outlives the lock. If the lock
 * is lost first, ends the group. Resolves with the command's exit code, or with `EXIT.lost`. `grace` is as of `graceMs`.
 */
export async function supervise(
  group: ProcessGroup,
  lock: Pick<Lock, 'signal' | 'remainingMs'>,
  grace: number,
  clock: Clock,
): Promise<number> {
  const deadline = watchDeadline(lock, clock)
  const lost = aborted(lock.signal).then(async () => {
    const overdueMs = Math.max(0, clock.nowMs() - deadline.atMs())
    await endGroup(group, Math.max(0, grace - overdueMs), clock)
    return EXIT.lost
  })
  const exited = group.exited.then(async (code) => {
    await endGroup(group, grace, clock)
    return code
  })
  const code = await Promise.race([exited, lost])
  deadline.stop()
  return lock.signal.aborted ? EXIT.lost : code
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
