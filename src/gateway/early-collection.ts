import { getHeapStatistics } from 'node:v8'

const CHECK_MS = { far: 500, near: 20 } as const
/**
 * Once resident memory exceeds `above`, garbage is collected whenever the buffers (or resident memory) have
 * grown by `growth`. Both are fractions of the ceiling.
 */
const BUFFERS = { above: 0.6, growth: 1 / 16 } as const
const RESIDENT = { above: 0.8, growth: 1 / 64 } as const
/**
 * Above this fraction of the ceiling, V8 must also return its empty pages, which takes as long as two more
 * collections.
 */
const LAST_RESORT_ABOVE = 31 / 32

/**
 * Collects garbage early near the memory ceiling at which the core restarts a gateway. V8 does not know that
 * ceiling, and lets tens of MiB pile up. Does nothing without `--expose-gc`.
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

/**
 * Returns the resident memory. Above the ceiling it collects first, so that mere garbage does not cause a
 * restart.
 */
export function residentBytesAfterGarbage(ceilingBytes: number): number {
  const resident = process.memoryUsage.rss() / ceilingBytes
  if (resident > 1) collect(resident)
  return process.memoryUsage.rss()
}

function collect(resident: number): void {
  globalThis.gc?.()
  // A normal collection in Node.js 26 keeps the emptied heap pages resident. A last-resort one returns them.
  if (resident > LAST_RESORT_ABOVE) globalThis.gc?.({ type: 'major', flavor: 'last-resort' })
}
