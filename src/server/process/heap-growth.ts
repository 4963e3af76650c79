import { PerformanceObserver, performance } from 'node:perf_hooks'
import { setFlagsFromString } from 'node:v8'
import type { Heap } from './heap.js'

/** A small heap may grow by this much between two full collections. */
const GROWTH_PERCENT = 120
/** V8 would let a busy heap grow by this much, and less would double its full collections. */
const BUSY_GROWTH_PERCENT = 300
/** A node is busy while its event loop works for more than this share of the time. */
const BUSY_SHARE = 1 / 4
const BUSY_PERIOD_MS = 1_000
/** With 0, V8 chooses the growth itself. */
const CHOSEN_BY_V8 = 0
/** This is twice the heap of a node without state. */
const SMALL_BYTES_MAX = 64 * 1024 * 1024
const SMALL_SHARE_MAX = 1 / 6
const BUSY_SMALL_SHARE_MAX = 1 / 10

export type HeapRoom = Pick<Heap, 'limitBytes' | 'freeBytes'>

/**
 * Makes full collections rare in the whole process, until `signal` is aborted. Under a light load, V8 starts one whenever the heap
 * has grown by a few MiB, and each stalls the node for tens of milliseconds, because most of a small heap is code.
 *
 * Node.js does not document the flag, and refuses it in `NODE_OPTIONS`. If the command line has it, nothing is changed.
 */
export function collectRarely(heap: HeapRoom, signal: AbortSignal): void {
  if (process.execArgv.some((flag) => /^--?heap.growing.percent\b/.test(flag))) return
  let percent = CHOSEN_BY_V8
  const set = (wanted: number): void => {
    if (wanted !== percent) setFlagsFromString(`--heap-growing-percent=${wanted}`)
    percent = wanted
  }
  const isBusy = loadMeter()
  // A full collection applies the flag to what it finds, so the flag has to follow the state between two of them. No state grows
  // without collections of the young generation.
  const observer = new PerformanceObserver(() => set(growthPercentOf(heap, isBusy())))
  observer.observe({ entryTypes: ['gc'] })
  signal.addEventListener('abort', () => {
    observer.disconnect()
    set(CHOSEN_BY_V8)
  })
}

/** The garbage must fit below the memory reserve, which is half of the heap, and which relies on full collections. */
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
