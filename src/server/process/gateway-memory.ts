import { CEILING_BYTES } from '../../protocol/node-limits.js'
import { heapLimitBytes } from './heap.js'

const KIB = 1024
const MIB = 1024 * KIB
/** With a memory ceiling below this, the gateway gives up some speed to save memory. */
const ROOMY_BYTES = 256 * MIB
/**
 * A gateway with TLS uses `FRUGAL_MALLOC` up to this memory ceiling, to fit more connections. Above it, they
 * could exhaust Linux's limit on memory mappings, because each takes about one. Without TLS, the settings
 * slow down every read.
 */
const FRUGAL_TLS_BYTES_MAX = 512 * MIB

/**
 * Fixes the size from which glibc uses mmap. By default, glibc raises it after large messages, and then keeps
 * their memory: see mallopt(3).
 */
const MALLOC = { MALLOC_MMAP_THRESHOLD_: `${128 * KIB}` }
/**
 * These settings make glibc map each connection buffer separately. An open connection then takes less memory,
 * and a closed one returns its buffers to the system.
 */
const FRUGAL_MALLOC = { MALLOC_MMAP_THRESHOLD_: `${16 * KIB}`, MALLOC_TOP_PAD_: '0', MALLOC_ARENA_MAX: '1' }

/**
 * Returns the gateway's memory limit: half of the core's heap, at most a quarter of the container's memory,
 * and within `CEILING_BYTES`.
 */
export function memoryCeiling(): number {
  const containerBytes = process.constrainedMemory() || Number.POSITIVE_INFINITY
  return Math.floor(
    Math.max(CEILING_BYTES.min, Math.min(CEILING_BYTES.max, heapLimitBytes() / 2, containerBytes / 4)),
  )
}

/** Returns the Node.js flags and environment variables that keep a gateway below its memory ceiling. */
export function memorySettingsOf(
  ceilingBytes: number,
  hasTls: boolean,
): { flags: string[]; env: NodeJS.ProcessEnv } {
  const isRoomy = ceilingBytes >= ROOMY_BYTES
  const isFrugal = !isRoomy || (hasTls && ceilingBytes <= FRUGAL_TLS_BYTES_MAX)
  const heapMib = Math.floor(ceilingBytes / MIB)
  // Use a larger young generation if there is room. The objects of a gRPC or Redis call live until its
  // commit, and a small one would copy them several times.
  const youngMib = isRoomy ? Math.min(16, Math.floor(heapMib / 48)) : 2
  return {
    flags: [`--max-old-space-size=${heapMib}`, `--max-semi-space-size=${youngMib}`, '--expose-gc'],
    env: isFrugal ? FRUGAL_MALLOC : MALLOC,
  }
}
