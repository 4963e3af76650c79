import { PerformanceObserver, performance } from 'node:perf_hooks'
import { setFlagsFromString } from 'node:v8'
import type { Heap } from './heap.js'

/** A small heap may grow by this much between two full collections. */
const GROWTH_PERCENT = 120
/** On a busy node, a small heap may grow by this much, which is what V8 itself would allow. */
const BUSY_GROWTH_PERCENT = 300
/** A node is busy while its event loop works for more than this share of the time. */
const BUSY_SHARE = 1 / 4
const BUSY_PERIOD_MS = 1_000
/** With 0, V8 chooses the growth itself. */
const CHOSEN_BY_V8 = 0
/** A heap counts as small up to this size, which is twice that of a node without state. */
const SMALL_BYTES_MAX = 64 * 1024 * 1024
const SMALL_SHARE_MAX = 1 / 6
const BUSY_SMALL_SHARE_MAX = 1 / 10

export type HeapRoom = Pick<Heap, 'limitBytes' | 'freeBytes'>

/**
 * Makes full garbage collections rare in this process, until `signal` is aborted. Under a light load, V8
 * starts one whenever the heap has grown by a few MiB, and each stalls the node for tens of milliseconds.
 *
 * It sets `--heap-growing-percent`, which Node.js does not document, and refuses in `NODE_OPTIONS`. A value
 * on the command line is left alone.
 */
export function collectRarely(heap: HeapRoom, signal: AbortSignal): void {
  if (process.execArgv.some((flag) => /^--?heap.growing.percent\b/.test(flag))) return
  let percent = CHOSEN_BY_V8
  const set = (wanted: number): void => {
    if (wanted !== percent) setFlagsFromString(`--heap-growing-percent=${wanted}`)
    percent = wanted
  }
  const isBusy = loadMeter()
  // Update the flag after every collection, including minor ones, so that it fits the size of the state when
  // the next full collection reads it.
  const observer = new PerformanceObserver(() => set(growthPercentOf(heap, isBusy())))
  observer.observe({ entryTypes: ['gc'] })
  signal.addEventListener('abort', () => {
    observer.disconnect()
    set(CHOSEN_BY_V8)
  })
}

/**
 * Returns how much the heap may grow between full collections. V8 decides for a large heap, because extra
 * garbage could reach the memory reserve.
 */
export function growthPercentOf({ limitBytes, freeBytes }: HeapRoom, isBusy = false): number {
  const liveBytes = limitBytes - freeBytes
  if (liveBytes > Math.min(SMALL_BYTES_MAX, limitBytes * SMALL_SHARE_MAX)) return CHOSEN_BY_V8
  return isBusy && liveBytes <= limitBytes * BUSY_SMALL_SHARE_MAX ? BUSY_GROWTH_PERCENT : GROWTH_PERCENT
}

/** Returns a function that says whether the event loop was busy in the last period. */
function loadMeter(): () => boolean {
  let atStart = performance.eventLoopUtilization()
  let isBusy = false
  return () => {
    const { idle, active, utilization } = performance.eventLoopUtilization(atStart)
    if (idle + active < BUSY_PERIOD_MS) return isBusy
    atStart = performance.eventLoopUtilization()
    isBusy = utilization > BUSY_SHARE
    return isBusy
  }
}
