import { getHeapStatistics } from 'node:v8'

const CHECK_MS = { far: 500, near: 20 } as const
/** Above a share of the ceiling, a measure may grow by another share before garbage is collected. */
const BUFFERS = { above: 0.6, growth: 1 / 16 } as const
const RESIDENT = { above: 0.8, growth: 1 / 64 } as const

/**
 * V8 lets tens of MiB of dead buffers and objects pile up, and knows nothing of the ceiling at which the core restarts a gateway. Near that
 * ceiling, this collects them earlier. It does nothing without `--expose-gc`.
 */
export function collectEarly(ceilingBytes: number): void {
  const { gc } = globalThis
  if (gc === undefined) return
  let least = { resident: 1, buffers: 1 }
  const check = (): void => {
    const resident = process.memoryUsage.rss() / ceilingBytes
    const buffers = getHeapStatistics().external_memory / ceilingBytes
    least = { resident: Math.min(least.resident, resident), buffers: Math.min(least.buffers, buffers) }
    if (
      (resident > BUFFERS.above && buffers > least.buffers + BUFFERS.growth) ||
      (resident > RESIDENT.above && resident > least.resident + RESIDENT.growth)
    ) {
      gc()
      least = { resident, buffers }
    }
    setTimeout(check, resident > BUFFERS.above ? CHECK_MS.near : CHECK_MS.far).unref()
  }
  check()
}
