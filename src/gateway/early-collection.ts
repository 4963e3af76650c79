import { getHeapStatistics } from 'node:v8'

const CHECK_MS = { far: 500, near: 20 } as const
/** These are shares of the ceiling. */
const NEAR = 0.6
const GROWTH_MAX = 1 / 16

/**
 * V8 lets tens of MiB of dead buffers pile up, and knows nothing of the ceiling at which the core restarts a gateway. Near that ceiling, this
 * collects them earlier. It does nothing without `--expose-gc`.
 */
export function collectDeadBuffers(ceilingBytes: number): void {
  const { gc } = globalThis
  if (gc === undefined) return
  let leastBytes = Number.POSITIVE_INFINITY
  const check = (): void => {
    const isNear = process.memoryUsage.rss() > NEAR * ceilingBytes
    const bytes = getHeapStatistics().external_memory
    leastBytes = Math.min(leastBytes, bytes)
    if (isNear && bytes - leastBytes > GROWTH_MAX * ceilingBytes) {
      gc()
      leastBytes = bytes
    }
    setTimeout(check, isNear ? CHECK_MS.near : CHECK_MS.far).unref()
  }
  check()
}
