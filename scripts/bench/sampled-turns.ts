/**
 * In a virtual machine, the kernel also charges a thread for time in which the host did not run its processor. A timer
 * interrupt can't occur in such time. So the number of interrupts in a turn shows how long the thread has really run.
 */
import { join } from 'node:path'
import type { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import type { Stall } from './node-watch.js'
import { PERF_RECORD, perf, SAMPLES_PER_SECOND } from './perf.js'

const SAMPLE_MS = 1_000 / SAMPLES_PER_SECOND

/** Interrupts the main thread of each node while it runs, for this long. Resolves with the times by node, on the wall clock. */
export async function sampleNodes({ nodes, directory }: LocalCluster, forMs: number): Promise<number[][]> {
  const file = join(directory, 'perf.data')
  const threads = nodes.map(({ pid }) => pid!)
  const options = ['--clockid', 'realtime', '--tid', threads.join(), '--output', file]
  await perf([...PERF_RECORD, ...options, 'sleep', String(forMs / 1_000)])
  const samples = threads.map((): number[] => [])
  await perf(['script', '--fields', 'tid,time', '--input', file], (line) => {
    const [thread, seconds] = line.trim().split(/\s+/).map(Number.parseFloat)
    samples[threads.indexOf(thread!)]?.push(seconds! * 1_000)
  })
  return samples
}

/**
 * `ofWhichRanMs`: of the turn for which the thread was charged most. `longestRanMs`: of any turn. Both lists are in
 * the order of time.
 */
export function sampledTurns(stalls: readonly Stall[], samplesMs: readonly number[]) {
  let longest = { ownMs: 0, ranMs: 0 }
  let longestRanMs = 0
  let next = 0
  for (const { atMs, ms, ownMs } of stalls) {
    let ranMs = 0
    for (; next < samplesMs.length && samplesMs[next]! <= atMs + ms; next++)
      if (samplesMs[next]! >= atMs) ranMs += SAMPLE_MS
    if (ownMs > longest.ownMs) longest = { ownMs, ranMs }
    longestRanMs = Math.max(longestRanMs, ranMs)
  }
  return { ofWhichRanMs: Math.round(longest.ranMs), longestRanMs: Math.round(longestRanMs) }
}
