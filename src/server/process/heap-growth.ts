import { PerformanceObserver } from 'node:perf_hooks'
import { setFlagsFromString } from 'node:v8'
import type { Heap } from './heap.js'

/** A small heap may grow by this much between two full collections. */
const GROWTH_PERCENT = 120
/** With 0, V8 chooses the growth itself. */
const CHOSEN_BY_V8 = 0
/** This is twice the heap of a node without state. */
const SMALL_BYTES_MAX = 64 * 1024 * 1024
const SMALL_SHARE_MAX = 1 / 6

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
  // A full collection applies the flag to what it finds, so the flag has to follow the state between two of them. No state grows
  // without collections of the young generation.
  const observer = new PerformanceObserver(() => set(growthPercentOf(heap)))
  observer.observe({ entryTypes: ['gc'] })
  signal.addEventListener('abort', () => {
    observer.disconnect()
    set(CHOSEN_BY_V8)
  })
}

/** The garbage must fit below the memory reserve, which is half of the heap, and which relies on full collections. */
export function growthPercentOf({ limitBytes, freeBytes }: HeapRoom): number {
  const liveBytes = limitBytes - freeBytes
  return liveBytes <= Math.min(SMALL_BYTES_MAX, limitBytes * SMALL_SHARE_MAX) ? GROWTH_PERCENT : CHOSEN_BY_V8
}
