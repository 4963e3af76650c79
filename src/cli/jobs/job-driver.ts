import { hostMs, systemClock } from '../../platform/clock.js'
import { JobProcesses } from './job-processes.js'
import { advance } from './lifecycle.js'
import { afterPendingInput } from './pending-input.js'
import type { JobEvent, JobState } from './state.js'

const POLL_MS = 20
/** These phases can last for hours. */
const SLOW_POLL_MS: Partial<Record<JobState['phase'], number>> = { running: 250, draining: 100 }

/**
 * Drives the lifecycle with the real clock and real processes. Nothing else signals a job.
 * Returns the function that takes events. `onStep` is called after each of them, and after each tick.
 */
export function driveJob(initial: JobState, onStep: (state: JobState) => void): (event: JobEvent) => void {
  const processes = new JobProcesses(initial)
  let state = initial
  let timer: NodeJS.Timeout | undefined

  function tickAfter(delayMs: number): void {
    clearTimeout(timer)
    timer = setTimeout(() => afterPendingInput(() => handle({ type: 'tick' })), Math.max(0, delayMs))
  }

  function handle(event: JobEvent): void {
    if (state.phase === 'ended') return
    const next = advance(state, event, hostMs(systemClock), () => processes.list(state.leader))
    processes.signal(next.signals)
    state = next.state
    const heldMs = state.how === 'lost' ? Infinity : state.lostAtMs - hostMs(systemClock)
    const isAwaiting = state.phase === 'lingering' && state.awaited !== undefined
    const pollMs = SLOW_POLL_MS[isAwaiting ? 'draining' : state.phase] ?? POLL_MS
    tickAfter(event.type === 'tick' ? Math.min(heldMs, pollMs) : 0)
    onStep(state)
  }

  tickAfter(0)
  return handle
}
