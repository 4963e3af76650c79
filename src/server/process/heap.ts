import { constants, PerformanceObserver } from 'node:perf_hooks'
import { getHeapStatistics } from 'node:v8'
import { IDLE_HEAP_BYTES } from '../../protocol/heap-stages.js'

/**
 * The limit that V8 reports includes the young generation, which can't hold lasting state and does not shrink with
 * `--max-old-space-size`. It even needs room in the old one: with less than 64 MiB free there, Node.js 26 runs one full
 * collection after the other. Without the flag, the young generation is a few percent of the limit.
 */
export function heapLimitBytes(): number {
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ')
  const oldMib = Number(/.*--max.old.space.size=(\d+)/.exec(flags)?.[1]) || Number.POSITIVE_INFINITY
  return Math.min(getHeapStatistics().heap_size_limit, oldMib * 1024 * 1024)
}

/**
 * Estimates how much of the heap is free. The used heap includes garbage, so it says little. The size of the live
 * objects is known only right after a full collection, and these are rare. So the node counts the bytes of its own
 * state, and corrects the result after each full collection by the difference that it finds.
 *
 * The state never counts as less than the node's own count. Values that many objects share, such as the note of a
 * force-release, are copies after a restart or a snapshot, and must fit then too.
 */
export class Heap {
  /** The largest heap that V8 allows; beyond it, V8 ends the process. Fixed when the process starts. */
  readonly limitBytes = heapLimitBytes()
  #stopObserving: () => void = () => undefined
  #heldBytes: () => number = () => 0
  #promisedBytes: () => number = () => 0
  /** Live bytes that `heldBytes` does not count. */
  #otherBytes = IDLE_HEAP_BYTES

  /**
   * `heldBytes` returns the size of the node's state, as the node counts it, and `promisedBytes` the part of that which is
   * not allocated yet. Both must take constant time.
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

  /** What the last full collection has found is partly garbage now. An idle node would never have another one. */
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

/** A performance entry of type `gc`. The types of Node.js lack `detail`. */
interface GarbageCollection {
  readonly detail: { readonly kind: number }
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
