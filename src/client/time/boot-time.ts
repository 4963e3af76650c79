/**
 * Monotonic time that includes the time for which the machine was suspended: the cluster counts that against the TTL, so
 * the holder must as well (P6).
 *
 * On Linux, Node's monotonic clock stops during suspend. The uptime does not, but it is coarse and slow to read. So it is read
 * only when the wall clock has jumped, and shows whether the machine has slept or its clock was set. On macOS and Windows the
 * monotonic clock continues by itself.
 */
import { uptime } from 'node:os'
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'

/** The resolution of the uptime. */
const TICK_MS = 10
const READINGS_MAX = 10
const SHARED_KEY = 'lockkeeper.uptimeLeadMs'

/** In Bun and Deno, the monotonic clock of each thread has its own origin. */
export const THREADS_SHARE_CLOCK = !('bun' in process.versions || 'deno' in process.versions)

/** How far the uptime is ahead of the monotonic clock. Threads share it, because they share leases. */
const sharedLeadMs = (getEnvironmentData(SHARED_KEY) as BigInt64Array | undefined) ?? shareLead()
let uptimeLeadMs = 0
let wallLeadMs = Number.NEGATIVE_INFINITY

/** It is the same in all threads if `THREADS_SHARE_CLOCK`. It never goes back, and does not move when the wall clock is set. */
export function bootTimeMs(): number {
  const nowMs = monotonicMs()
  const leadMs = Date.now() - nowMs
  if (Math.abs(leadMs - wallLeadMs) > TICK_MS) {
    wallLeadMs = leadMs
    uptimeLeadMs = updateLead()
  }
  return nowMs + uptimeLeadMs
}

/** In Node.js, this has one origin for the whole process. That of `performance.now()` is, by its standard, each thread's own. */
function monotonicMs(): number {
  const time = process.hrtime()
  return time[0] * 1e3 + time[1] / 1e6
}

function shareLead(): BigInt64Array {
  const shared = new BigInt64Array(new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT))
  shared[0] = measureLead()
  if (THREADS_SHARE_CLOCK) setEnvironmentData(SHARED_KEY, shared)
  return shared
}

function updateLead(): number {
  const knownMs = Atomics.load(sharedLeadMs, 0)
  const measuredMs = measureLead()
  if (measuredMs - knownMs > 2 * TICK_MS) Atomics.compareExchange(sharedLeadMs, 0, knownMs, measuredMs)
  return Number(Atomics.load(sharedLeadMs, 0))
}

/** Never too great. It is too small if the thread was interrupted between the two clocks, so it then reads them again. */
export function measureLead(platform: NodeJS.Platform = process.platform): bigint {
  if (platform !== 'linux') return 0n
  for (let readings = 1; ; readings++) {
    const beforeMs = monotonicMs()
    const uptimeMs = uptime() * 1e3
    const afterMs = monotonicMs()
    if (afterMs - beforeMs < TICK_MS / 2 || readings === READINGS_MAX)
      return BigInt(Math.floor(uptimeMs - afterMs))
  }
}
