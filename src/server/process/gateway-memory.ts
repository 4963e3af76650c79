import { CEILING_BYTES } from '../../protocol/node-limits.js'
import { heapLimitBytes } from './heap.js'

const KIB = 1024
const MIB = 1024 * KIB
/** Below this ceiling, a gateway gives up some speed to save memory. */
const ROOMY_BYTES = 256 * MIB
/**
 * Up to this ceiling, a gateway with TLS gets `FRUGAL_MALLOC`, so that its reserve does not cost it connections. That takes about one memory
 * mapping for each connection, and Linux limits their number. Without TLS, it slows down every read.
 */
const FRUGAL_TLS_BYTES_MAX = 512 * MIB

/** By default, glibc raises this threshold after large messages, and then keeps their memory: see mallopt(3). */
const MALLOC = { MALLOC_MMAP_THRESHOLD_: `${128 * KIB}` }
/**
 * With these, glibc maps each buffer of a connection by itself. An open connection then takes less memory, and a closed one returns its
 * buffers. V8 cannot use what glibc keeps.
 */
const FRUGAL_MALLOC = { MALLOC_MMAP_THRESHOLD_: `${16 * KIB}`, MALLOC_TOP_PAD_: '0', MALLOC_ARENA_MAX: '1' }

/** Half of the heap of the core, and no more than a quarter of the memory of a container. */
export function memoryCeiling(): number {
  const containerBytes = process.constrainedMemory() || Number.POSITIVE_INFINITY
  return Math.floor(
    Math.max(CEILING_BYTES.min, Math.min(CEILING_BYTES.max, heapLimitBytes() / 2, containerBytes / 4)),
  )
}

/** Returns the flags of Node.js and the variables that keep a gateway below its ceiling. */
export function memorySettingsOf(
  ceilingBytes: number,
  hasTls: boolean,
): { flags: string[]; env: NodeJS.ProcessEnv } {
  const isRoomy = ceilingBytes >= ROOMY_BYTES
  const isFrugal = !isRoomy || (hasTls && ceilingBytes <= FRUGAL_TLS_BYTES_MAX)
  const heapMib = Math.floor(ceilingBytes / MIB)
  // Calls of gRPC and Redis live for a commit. In a small young generation, each is copied several times.
  const youngMib = isRoomy ? Math.min(16, Math.floor(heapMib / 48)) : 2
  return {
    flags: [`--max-old-space-size=${heapMib}`, `--max-semi-space-size=${youngMib}`, '--expose-gc'],
    env: isFrugal ? FRUGAL_MALLOC : MALLOC,
  }
}
