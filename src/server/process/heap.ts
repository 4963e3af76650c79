import { constants, PerformanceObserver } from 'node:perf_hooks'
import { getHeapStatistics } from 'node:v8'
import { IDLE_HEAP_BYTES } from '../../protocol/heap-stages.js'

/**
 * Returns the heap that is available for long-lived state. It is at most `--max-old-space-size`, whereas the
 * limit that V8 reports also includes the young generation.
 */
export function heapLimitBytes(): number {
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ')
  const oldMib = Number(/.*--max.old.space.size=(\d+)/.exec(flags)?.[1]) || Number.POSITIVE_INFINITY
  return Math.min(getHeapStatistics().heap_size_limit, oldMib * 1024 * 1024)
}

/**
 * Estimates how much of the heap is free. The used heap includes garbage, and the size of the live objects is
 * known only right after a full collection, which is rare. So the node counts the bytes of its own state, and
 * adds the difference that the last full collection has found.
 *
 * A negative difference is ignored, because values that many objects share become separate copies after a
 * restart or a snapshot, and must still fit.
 */
export class Heap {
  /** V8 ends the process if the heap grows beyond this size. */
  readonly limitBytes = heapLimitBytes()
  #stopObserving: () => void = () => undefined
  #heldBytes: () => number = () => 0
  #promisedBytes: () => number = () => 0
  /** The live bytes that `heldBytes` does not count. */
  #otherBytes = IDLE_HEAP_BYTES

  /**
   * `heldBytes` returns the size of the node's state, as the node counts it, and `promisedBytes` the part of
   * that which is not allocated yet. Both must take constant time.
   */
  start(heldBytes: () => number, promisedBytes: () => number): void {
    this.#heldBytes = heldBytes
    this.#promisedBytes = promisedBytes
    this.#stopObserving = observeFullCollections(() => {
      this.#otherBytes = this.#uncountedBytes()
    })
  }

  get freeBytes(): number {
    const otherBytes = Math.max(IDLE_HEAP_BYTES, Math.min(this.#otherBytes, this.#uncountedBytes()))
    return Math.max(0, this.limitBytes - this.#heldBytes() - otherBytes)
  }

  /**
   * Discards the result of the last full collection when it is known to be too high. An idle node might never
   * run another.
   */
  forgetMeasurement(): void {
    this.#otherBytes = IDLE_HEAP_BYTES
  }

  stop(): void {
    this.#stopObserving()
  }

  #uncountedBytes(): number {
    return getHeapStatistics().used_heap_size - this.#heldBytes() + this.#promisedBytes()
  }
}

/** A performance entry of type `gc`. The type declarations of Node.js lack `detail`. */
interface GarbageCollection {
  readonly detail: { readonly kind: number }
}

/** Calls `listener` soon after each full collection. Returns a function that unsubscribes. */
export function observeFullCollections(listener: () => void): () => void {
  const observer = new PerformanceObserver((list) => {
    const kinds = list.getEntries().map((entry) => (entry as unknown as GarbageCollection).detail.kind)
    if (kinds.includes(constants.NODE_PERFORMANCE_GC_MAJOR)) listener()
  })
  observer.observe({ entryTypes: ['gc'] })
  return () => observer.disconnect()
}
