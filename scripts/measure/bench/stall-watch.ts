import { openSync, readSync } from 'node:fs'
import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks'

/**
 * Loaded before a node (`node --import`). Logs each stall of its event loop to stderr, as a line of JSON: a periodic
 * timer is late by as long as the loop was blocked. The time in which the thread had a processor is measured
 * separately, because on a machine with few processors other processes cause most of the delay.
 *
 * It also logs each pause of the garbage collector, and each time that it starts to mark the heap. From then until the
 * next major collection, it marks in small steps that V8 does not report.
 */
const PERIOD_MS = 2
const STALL_MS_MIN = 5
const NS_PER_MS = 1_000_000

// Otherwise the gateway would inherit this file, and its stalls would count as those of the core.
delete process.env.NODE_OPTIONS

const processorMs = openThreadClock()
let dueMs = performance.now()
let before = processorMs()
let usedBefore = process.resourceUsage()

const watch = (): void => {
  const ms = performance.now() - dueMs
  const processor = processorMs()
  const used = process.resourceUsage()
  if (ms >= STALL_MS_MIN) {
    const ownMs = Math.min(ms, processor - before)
    const kernelMs = (used.systemCPUTime - usedBefore.systemCPUTime) / 1_000
    const pageFaults = pageFaultsOf(used) - pageFaultsOf(usedBefore)
    log({ stall: { atMs: wallMs(dueMs), ms, ownMs, kernelMs, pageFaults } })
  }
  before = processor
  usedBefore = used
  dueMs = performance.now() + PERIOD_MS
  setTimeout(watch, PERIOD_MS).unref()
}

log({ isStarting: true })
watch()

/** The types of Node.js lack `detail`. */
interface CollectorEntry extends PerformanceEntry {
  readonly detail: { readonly kind: number; readonly flags: number }
}

new PerformanceObserver((list) => {
  for (const { startTime, duration, detail } of list.getEntries() as CollectorEntry[]) {
    const { kind } = detail
    const isMarking = kind === constants.NODE_PERFORMANCE_GC_INCREMENTAL
    const isMajor = kind === constants.NODE_PERFORMANCE_GC_MAJOR
    log({ collector: { atMs: wallMs(startTime), ms: duration, isMarking, isMajor } })
  }
}).observe({ entryTypes: ['gc'] })

function pageFaultsOf({ minorPageFault, majorPageFault }: NodeJS.ResourceUsage): number {
  return minorPageFault + majorPageFault
}

function wallMs(ms: number): number {
  return performance.timeOrigin + ms
}

function log(line: object): void {
  process.stderr.write(`${JSON.stringify(line)}\n`)
}

/**
 * Returns a function for the time that this thread has had a processor so far, in ms. Without Linux, all of the time
 * counts.
 */
function openThreadClock(): () => number {
  const buffer = Buffer.alloc(128)
  try {
    // The fields are: nanoseconds on a processor, nanoseconds waiting for one, and the number of time slices.
    const file = openSync('/proc/thread-self/schedstat', 'r')
    return () => {
      const bytes = readSync(file, buffer, 0, buffer.length, 0)
      return Number(buffer.toString('latin1', 0, bytes).split(' ')[0]) / NS_PER_MS
    }
  } catch {
    return () => performance.now()
  }
}
