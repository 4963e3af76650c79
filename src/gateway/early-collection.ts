import { getHeapStatistics } from 'node:v8'

const CHECK_MS = { far: 500, near: 20 } as const
/** Above a share of the ceiling, a measure may grow by another share before garbage is collected. */
const BUFFERS = { above: 0.6, growth: 1 / 16 } as const
const RESIDENT = { above: 0.8, growth: 1 / 64 } as const
/** Above this share, V8 must also return the pages that it has emptied. That takes about as long as two more collections. */
const LAST_RESORT_ABOVE = 31 / 32

/**
 * V8 lets tens of MiB of dead buffers and objects pile up, and knows nothing of the ceiling at which the core restarts a gateway. Near that
 * ceiling, this collects them earlier. It does nothing without `--expose-gc`.
 */
export function collectEarly(ceilingBytes: number): void {
  if (globalThis.gc === undefined) return
  let least = { resident: 1, buffers: 1 }
  const check = (): void => {
    const resident = process.memoryUsage.rss() / ceilingBytes
    const buffers = getHeapStatistics().external_memory / ceilingBytes
    least = { resident: Math.min(least.resident, resident), buffers: Math.min(least.buffers, buffers) }
    if (
      (resident > BUFFERS.above && buffers > least.buffers + BUFFERS.growth) ||
      (resident > RESIDENT.above && resident > least.resident + RESIDENT.growth)
    ) {
      collect(resident)
      least = { resident, buffers }
    }
    setTimeout(check, resident > BUFFERS.above ? CHECK_MS.near : CHECK_MS.far).unref()
  }
  check()
}

/** The resident memory for a report to the core. One call can leave more garbage than fits, and that is no reason for a restart. */
export function residentBytesAfterGarbage(ceilingBytes: number): number {
  const resident = process.memoryUsage.rss() / ceilingBytes
  if (resident > 1) collect(resident)
  return process.memoryUsage.rss()
}

function collect(resident: number): void {
  globalThis.gc?.()
  // Node.js 26 would keep the emptied pages, which no connection or buffer can use.
  if (resident > LAST_RESORT_ABOVE) globalThis.gc?.({ type: 'major', flavor: 'last-resort' })
}
