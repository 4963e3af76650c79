import type { Clock } from '../../platform/clock.js'
import type { ProcessSet } from './job-processes.js'

const POLL_MS = 20
/** A process that outlives KILL for this long belongs to another user, or hangs in the kernel. */
const KILL_MS = 2_000

/** Sends TERM, and KILL to what is left after `graceMs`. Resolves with the processes that could not be stopped. */
export async function endProcesses(processes: ProcessSet, graceMs: number, clock: Clock): Promise<string[]> {
  const killAtMs = clock.nowMs() + graceMs
  processes.signal('SIGTERM')
  let left = await runningAt(killAtMs, processes, clock)
  // KILL is repeated for processes that were started between the search and the signal.
  for (const endMs = clock.nowMs() + KILL_MS; left.length > 0 && clock.nowMs() < endMs; ) {
    processes.signal('SIGKILL')
    left = await runningAt(clock.nowMs() + POLL_MS, processes, clock)
  }
  return left
}

/** Resolves with the processes that still run at this time, or earlier if none is left. */
export async function runningAt(atMs: number, processes: ProcessSet, clock: Clock): Promise<string[]> {
  for (;;) {
    const running = processes.running()
    const leftMs = atMs - clock.nowMs()
    if (running.length === 0 || leftMs <= 0) return running
    await new Promise<void>((resolve) => clock.after(Math.min(leftMs, POLL_MS), resolve))
  }
}
