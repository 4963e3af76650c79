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

/** The bytes of small objects that `work` adds to the old generation, where only a full collection frees them. Existing objects are made old first. */
export async function oldBytesOf(work: () => unknown): Promise<number> {
  const usedBytes = (): number =>
    getHeapSpaceStatistics().find(({ space_name }) => space_name === 'old_space')!.space_used_size
  heapBytes()
  const profiler = new GCProfiler()
  profiler.start()
  const before = usedBytes()
  await work()
  let bytes = usedBytes() - before
  for (const { beforeGC, afterGC } of profiler.stop().statistics) {
    const [from, to] = [beforeGC, afterGC].map(
      ({ heapSpaceStatistics }) =>
        heapSpaceStatistics.find(({ spaceName }) => spaceName === 'old_space')!.spaceUsedSize,
    )
    bytes += Math.max(0, from! - to!)
  }
  return bytes
}
