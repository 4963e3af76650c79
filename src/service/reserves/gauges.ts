import { MEMORY_RESERVE_SHARE } from '../../protocol/heap-stages.js'
import type { Gauge } from './reserves.js'

const BYTES_PER_MIB = 1024 * 1024
const DISK_EVERY_MS = 1_000
const DISK_RESERVE_BYTES_MIN = 128 * BYTES_PER_MIB
const DISK_RESERVE_CHECKPOINTS = 16
/** Memory is measured often, because clients can add about 50 MB of locks per second. */
const MEMORY_EVERY_MS = 100

/**
 * The disk reserve is the space that a node still needs once it refuses new state: for logging and
 * checkpointing renewals and releases, and for LevelDB's compactions. A few requests may rewrite the whole
 * state, so the reserve includes `heldBytes`, the state's size in memory, which exceeds its size on disk.
 */
export function diskGauge(
  checkpointBytes: number,
  measure: () => Promise<number>,
  heldBytes: () => number,
): Gauge {
  const leastBytes = DISK_RESERVE_BYTES_MIN + DISK_RESERVE_CHECKPOINTS * checkpointBytes
  return {
    resource: 'disk',
    measure,
    get reserveBytes() {
      return leastBytes + heldBytes()
    },
    leaderBytesMin: leastBytes,
    everyMs: DISK_EVERY_MS,
  }
}

/**
 * The reserve is half of the heap, so that a node has room for the whole state when it restarts or installs a
 * snapshot.
 */
export function memoryGauge(limitBytes: number, measure: () => number): Gauge {
  const reserveBytes = Math.floor(limitBytes * MEMORY_RESERVE_SHARE)
  return { resource: 'memory', measure, reserveBytes, leaderBytesMin: 0, everyMs: MEMORY_EVERY_MS }
}
