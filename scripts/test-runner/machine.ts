import { cpus } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'

const SAMPLE_MS = 2_000
const IDLE_CORES_MIN = 0.6

/** Watches the machine for a moment, and says whether most of a core was unused. */
export async function hasIdleCore(): Promise<boolean> {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0)
  const beforeMs = idleMs()
  await sleep(SAMPLE_MS)
  return idleMs() - beforeMs >= IDLE_CORES_MIN * SAMPLE_MS
}

/** .ci/run installs libraries next to a tier, and names that process in BACKGROUND_PID. */
export async function backgroundWorkEnded(): Promise<void> {
  const pid = Number(process.env.BACKGROUND_PID)
  while (pid > 0 && isRunning(pid)) await sleep(SAMPLE_MS)
  // Another process may get the same id.
  delete process.env.BACKGROUND_PID
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}
