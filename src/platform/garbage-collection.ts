import { constants, PerformanceObserver } from 'node:perf_hooks'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'

/**
 * What a full collection needs to free one of these, in µs. It can do that only in its final pause, and they take too little of
 * the heap to cause a collection. `key`: a header, or the name of a field in JSON.
 */
const PAUSE_US = { key: 0.15, call: 0.5, connection: 20 } as const
/**
 * A full collection starts when there is this much to do. Its pause is several times as long: it also frees the calls that were still open
 * during the last one, and moves what survives.
 */
const PAUSE_US_MAX = 7_000
/**
 * A full collection also starts when buffers have grown by this much, or by this part of the heap if that is more: a large heap
 * takes long to mark. V8 waits for 64 MiB.
 */
const BUFFER_GROWTH = { bytesMax: 16 * 1024 * 1024, heapPart: 1 / 4, checkMs: 50 } as const
const POOL_BYTES = 2 * 1024

/** A performance entry of type `gc`. The types of Node.js lack `detail`. */
interface GarbageCollection {
  readonly detail: { readonly kind: number }
}

/** Since the last collection started. */
let pauseUs = 0
/** The least memory that buffers have taken since the last collection ended. They are freed in the background after that. */
let leastBufferBytes = Number.POSITIVE_INFINITY
/** Since the last collection ended. */
let nativeGarbageBytes = 0
/** `off`: V8 alone decides when to collect. */
let state: 'off' | 'counting' | 'collecting' = 'off'

/**
 * Sets V8 up for a node, which has a large heap of long-lived objects and must not pause for long. Call it once, before
 * the heap grows.
 *
 * V8 marks live objects in background threads, and in steps on the main thread: in a task, and after every 64 KiB of
 * allocations. The task aims to mark the whole heap in half a second. If the background threads are slower than that,
 * as with a heap of a gigabyte and few processors, each step takes 1.5 ms instead of 0.1 ms, and one turn of the event
 * loop can have many of them: up to 213 ms with 1,000,000 locks. Without the task, the steps only keep pace with the
 * allocations: at most 45 ms.
 *
 * V8 also lets the heap grow to four times its live size between two full collections. Here it may only double.
 *
 * The pool for small buffers gets smaller. Each unread reply keeps its pool in memory, which has 64 KiB on Node.js 26.
 */
export function tuneGarbageCollection(): void {
  setFlagsFromString('--no-incremental-marking-task')
  setFlagsFromString('--heap-growing-percent=100')
  Buffer.poolSize = POOL_BYTES
  state = 'counting'
  observeFullCollections(() => {
    if (state === 'counting') pauseUs = 0
    state = 'counting'
    leastBufferBytes = Number.POSITIVE_INFINITY
    nativeGarbageBytes = 0
    startMarkingAt(0)
    collectIfPauseIsLong()
  })
  setInterval(collectIfBuffersHaveGrown, BUFFER_GROWTH.checkMs).unref()
}

/**
 * A client has caused `count` objects that lengthen the pause of a full collection. V8 collects more rarely the larger the
 * heap is, so without this count the pause would grow with the number of locks.
 */
export function countGarbage(kind: keyof typeof PAUSE_US, count = 1): void {
  pauseUs += count * PAUSE_US[kind]
  collectIfPauseIsLong()
}

/** A native object keeps this much until a full collection frees it, and V8 does not know that. It counts like a buffer. */
export function countNativeGarbage(bytes: number): void {
  nativeGarbageBytes += bytes
}

/** Calls `listener` soon after each full collection. Returns a function that ends this. */
export function observeFullCollections(listener: () => void): () => void {
  const observer = new PerformanceObserver((list) => {
    const kinds = list.getEntries().map((entry) => (entry as unknown as GarbageCollection).detail.kind)
    if (kinds.includes(constants.NODE_PERFORMANCE_GC_MAJOR)) listener()
  })
  observer.observe({ entryTypes: ['gc'] })
  return () => observer.disconnect()
}

function collectIfPauseIsLong(): void {
  if (pauseUs >= PAUSE_US_MAX) collect()
}

/** Messages and log entries live too long for the young generation, and take almost none of the heap. */
function collectIfBuffersHaveGrown(): void {
  const { external_memory: bytes, used_heap_size: heapBytes } = getHeapStatistics()
  leastBufferBytes = Math.min(leastBufferBytes, bytes)
  const { bytesMax, heapPart } = BUFFER_GROWTH
  if (bytes - leastBufferBytes + nativeGarbageBytes > Math.max(bytesMax, heapPart * heapBytes)) collect()
}

function collect(): void {
  if (state !== 'counting') return
  state = 'collecting'
  pauseUs = 0
  startMarkingAt(1)
}

/**
 * V8 starts to mark, in the background, when the heap has grown by this percentage of what it may; 0: by its own rules. There is no
 * function for that: `gc()` would mark the whole heap in one pause.
 */
function startMarkingAt(percent: number): void {
  setFlagsFromString(`--incremental-marking-hard-trigger=${percent}`)
}
