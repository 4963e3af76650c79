/** At which use of its heap a node refuses what. Nodes act on these figures, and `status` warns by them. See docs/reference/limits.md. */

const BYTES_PER_MIB = 1024 * 1024

/** What a node without state takes of the heap: 32 MiB on Node.js 26. */
export const IDLE_HEAP_BYTES = 32 * BYTES_PER_MIB
/** While a node installs a peer's snapshot, it has two state machines of about the same size. */
export const MEMORY_RESERVE_SHARE = 1 / 2
/** The last memory above the reserve is kept for sessions with few claims: this part of the reserve, within a limit. */
const MARGIN_SHARE = 1 / 8
export const MARGIN_BYTES_MAX = 32 * BYTES_PER_MIB
/** Results that take less of the heap than this are not the cause of a shortage. */
const RESULTS_SHARE_MIN = 1 / 16
/** A stored result takes this much besides its text, if its key, fingerprint and user have 40 characters together. */
const RESULT_BYTES = 400
/** A schedule takes this much once it has all the runs that it keeps, if their texts are short. */
const SCHEDULE_BYTES = 6_000
/** This many schedules have room however much results take. */
const SCHEDULES_MIN = 1_000

/** With less free memory, large sessions may not grow. */
export function largeSessionThreshold(reserveBytes: number): number {
  return reserveBytes + marginOf(reserveBytes)
}

/** With less free memory, there is no room for new results if `areResultsSubstantial`. A second margin is left to locks. */
export function resultThreshold(reserveBytes: number): number {
  return reserveBytes + 2 * marginOf(reserveBytes)
}

export function areResultsSubstantial(resultHeapBytes: number, reserveBytes: number): boolean {
  return resultHeapBytes >= RESULTS_SHARE_MIN * heapOf(reserveBytes)
}

export function heapOf(reserveBytes: number): number {
  return reserveBytes / MEMORY_RESERVE_SHARE
}

/** How much of the heap results can take in a node that holds nothing else. */
export function roomForResults(reserveBytes: number): number {
  return Math.max(0, heapOf(reserveBytes) - IDLE_HEAP_BYTES - resultThreshold(reserveBytes))
}

/** How many schedules fit into the room that results leave. A record grows without a request, so each counts with its full size. */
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
