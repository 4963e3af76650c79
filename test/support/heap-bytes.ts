import { GCProfiler, getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc') as () => void

/** Of live objects. */
export function heapBytes(): number {
  collectGarbage()
  collectGarbage()
  return process.memoryUsage().heapUsed
}

/** The bytes that `work` adds to one space of the heap, or to all, whether or not they are collected meanwhile. */
export async function allocatedBytes(work: () => unknown, space?: string): Promise<number> {
  const sumOf = (sizes: readonly (readonly [name: string, bytes: number])[]): number =>
    sizes.reduce((sum, [name, bytes]) => (space === undefined || name === space ? sum + bytes : sum), 0)
  const usedBytes = (): number =>
    sumOf(getHeapSpaceStatistics().map((it) => [it.space_name, it.space_used_size]))
  const profiler = new GCProfiler()
  profiler.start()
  const before = usedBytes()
  await work()
  let bytes = usedBytes() - before
  for (const { beforeGC, afterGC } of profiler.stop().statistics) {
    const [from, to] = [beforeGC, afterGC].map(({ heapSpaceStatistics }) =>
      sumOf(heapSpaceStatistics.map((it) => [it.spaceName, it.spaceUsedSize])),
    )
    bytes += Math.max(0, from! - to!)
  }
  return bytes
}

/** The bytes of small objects that `work` adds to the old generation, where only a full collection frees them. Existing objects are made old first. */
export function oldBytesOf(work: () => unknown): Promise<number> {
  heapBytes()
  return allocatedBytes(work, 'old_space')
}
