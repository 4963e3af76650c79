/**
 * The heap thresholds at which a node refuses each kind of request, and at which `status` warns. See
 * docs/reference/limits.md.
 */

const BYTES_PER_MIB = 1024 * 1024

/** The heap usage of an empty node, measured on Node.js 26. */
export const IDLE_HEAP_BYTES = 32 * BYTES_PER_MIB
/** Half of the heap is reserved, because a node holds two state machines while it installs a snapshot. */
export const MEMORY_RESERVE_SHARE = 1 / 2
/**
 * The size of a margin above the memory reserve, as a fraction of the reserve. Only sessions with few claims
 * may use the margin.
 */
const MARGIN_SHARE = 1 / 8
export const MARGIN_BYTES_MAX = 32 * BYTES_PER_MIB
/** Low memory causes new results to be refused only if stored results use at least this share of the heap. */
const RESULTS_SHARE_MIN = 1 / 16
/**
 * The heap overhead of a stored result, assuming 40 characters in total for its key, fingerprint and user.
 */
const RESULT_BYTES = 400
/** The heap size of a schedule with a full history of runs and short messages. */
const SCHEDULE_BYTES = 6_000
/** This many schedules are always allowed, however much memory results use. */
const SCHEDULES_MIN = 1_000

/** Returns the free memory below which large sessions may not grow. */
export function largeSessionThreshold(reserveBytes: number): number {
  return reserveBytes + marginOf(reserveBytes)
}

/**
 * Returns the free memory below which new results are refused, if `areResultsSubstantial`. It is one margin
 * above `largeSessionThreshold`, so that results leave room for locks.
 */
export function resultThreshold(reserveBytes: number): number {
  return reserveBytes + 2 * marginOf(reserveBytes)
}

export function areResultsSubstantial(resultHeapBytes: number, reserveBytes: number): boolean {
  return resultHeapBytes >= RESULTS_SHARE_MIN * heapOf(reserveBytes)
}

export function heapOf(reserveBytes: number): number {
  return reserveBytes / MEMORY_RESERVE_SHARE
}

/** Returns the heap available for results on a node that holds nothing else. */
export function roomForResults(reserveBytes: number): number {
  return Math.max(0, heapOf(reserveBytes) - IDLE_HEAP_BYTES - resultThreshold(reserveBytes))
}

/**
 * Returns how many schedules fit next to the stored results. Each counts with a full history, because that
 * grows without any request that could be refused.
 */
export function roomForSchedules(reserveBytes: number, resultHeapBytes: number): number {
  return Math.max(
    SCHEDULES_MIN,
    Math.floor((roomForResults(reserveBytes) - resultHeapBytes) / SCHEDULE_BYTES),
  )
}

/** Estimates the heap for `count` results that use `bytes` of their quota. */
export function heapForResults(count: number, bytes: number): number {
  return RESULT_BYTES * count + bytes
}

function marginOf(reserveBytes: number): number {
  return Math.min(MARGIN_BYTES_MAX, reserveBytes * MARGIN_SHARE)
}
