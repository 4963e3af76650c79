/**
 * Monotonic time that includes any suspend of the machine. The cluster counts that time against the TTL, so
 * the holder must too (P6).
 *
 * On Linux, Node's monotonic clock stops during a suspend. The uptime does not, but it is coarse and slow to
 * read. So it is read only when the wall clock has jumped, to tell a suspend from a change of the clock. On
 * macOS and Windows, the monotonic clock keeps running.
 */
import { uptime } from 'node:os'
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'

/** The resolution of the uptime. */
const TICK_MS = 10
const READINGS_MAX = 10
const SHARED_KEY = 'lockkeeper.uptimeLeadMs'

/** False in Bun and Deno, where each thread's monotonic clock has its own origin. */
export const THREADS_SHARE_CLOCK = !('bun' in process.versions || 'deno' in process.versions)

/** How far the uptime is ahead of the monotonic clock. Threads share it, because they share leases. */
const sharedLeadMs = (getEnvironmentData(SHARED_KEY) as BigInt64Array | undefined) ?? shareLead()
let uptimeLeadMs = 0
let wallLeadMs = Number.NEGATIVE_INFINITY

/** Returns the monotonic time, including suspends. It is the same in all threads if `THREADS_SHARE_CLOCK`. */
export function bootTimeMs(): number {
  const nowMs = monotonicMs()
  const leadMs = Date.now() - nowMs
  if (Math.abs(leadMs - wallLeadMs) > TICK_MS) {
    wallLeadMs = leadMs
    uptimeLeadMs = updateLead()
  }
  return nowMs + uptimeLeadMs
}

/**
 * Uses `hrtime`, which has one origin for all threads of Node.js, whereas `performance.now()` may have one
 * per thread.
 */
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

/**
 * Measures how far the uptime is ahead of the monotonic clock, and never overestimates it. Retries if the
 * thread was interrupted between the readings.
 */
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
