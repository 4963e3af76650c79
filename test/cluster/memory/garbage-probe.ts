/** Loaded into the core of a node with `--import`. On SIGUSR2, it fills the old generation with garbage, and prints a `GarbageReport`. */
import { setTimeout as sleep } from 'node:timers/promises'
import { getHeapStatistics } from 'node:v8'
import { observeFullCollections } from '../../../src/server/process/heap.js'

export interface GarbageReport {
  readonly collections: number
  /** The heap at its largest, divided by the heap at its smallest. */
  readonly growth: number
}

const GARBAGE_MIB = 240
/** Garbage stays reachable until this much more has been made, so that it leaves the young generation. */
const RECENT_MIB = 3
const ARRAYS_PER_MIB = 128
const NUMBERS_PER_ARRAY = 1_024

process.on('SIGUSR2', async () => {
  let collections = 0
  const recent: unknown[] = []
  const usedBytes: number[] = []
  observeFullCollections(() => collections++)
  for (let mib = 0; mib < GARBAGE_MIB; mib++) {
    recent[mib % RECENT_MIB] = Array.from({ length: ARRAYS_PER_MIB }, () =>
      new Array(NUMBERS_PER_ARRAY).fill(mib),
    )
    usedBytes.push(getHeapStatistics().used_heap_size)
    await sleep(4)
  }
  const report: GarbageReport = { collections, growth: Math.max(...usedBytes) / Math.min(...usedBytes) }
  console.log(JSON.stringify(report))
})
