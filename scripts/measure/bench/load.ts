import { createHistogram } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Keeper } from '../../../src/client/index.js'
import { connectAlone } from './own-connection.js'
import { CycleTimeline } from './timeline.js'

/** Runs one cycle: an acquire and a release, each acknowledged. Rejects if one of them fails. */
export type RunCycle = () => Promise<void>

export interface LoadOptions {
  /** Each runs one cycle after the other. */
  readonly workers: number
  readonly warmUpMs: number
  readonly measuredMs: number
}

export interface Measured {
  readonly cyclesPerSecond: number
  /** The latencies of one cycle are in milliseconds. */
  readonly p50Ms: number
  readonly p99Ms: number
  readonly maxMs: number
  /** This includes the failures of the warm-up. */
  readonly failed: number
}

const PAUSE_AFTER_FAILURE_MS = 100

/** Runs the load in constant memory. The figures are those of the cycles that end in the measured time. */
export async function runLoad(
  { workers, warmUpMs, measuredMs }: LoadOptions,
  cycleOf: (worker: number) => RunCycle,
): Promise<{ figures: Measured; timeline: CycleTimeline }> {
  const fromMs = nowMs() + warmUpMs
  const toMs = fromMs + measuredMs
  const timeline = new CycleTimeline({ fromMs, toMs })
  const tookUs = createHistogram()
  let failed = 0
  const work = async (cycle: RunCycle): Promise<void> => {
    for (let startMs = nowMs(); startMs < toMs; startMs = nowMs()) {
      try {
        await cycle()
      } catch (error) {
        if (failed++ === 0) console.error(`the first cycle that failed: ${error}`)
        await sleep(PAUSE_AFTER_FAILURE_MS)
        continue
      }
      const doneMs = nowMs()
      if (doneMs < fromMs || doneMs >= toMs) continue
      tookUs.record(Math.max(1, Math.round((doneMs - startMs) * 1_000)))
      timeline.add(doneMs)
    }
  }
  await Promise.all(Array.from({ length: workers }, (_, worker) => work(cycleOf(worker))))
  const figures = {
    cyclesPerSecond: Math.round((tookUs.count / measuredMs) * 1_000),
    p50Ms: tookUs.percentile(50) / 1_000,
    p99Ms: tookUs.percentile(99) / 1_000,
    maxMs: tookUs.max / 1_000,
    failed,
  }
  return { figures, timeline }
}

/** The TTL is long, so that sessions don't expire on an overloaded machine. */
export const TTL_MS = 60_000

/** Runs `work` with `count` sessions, each on its own connection. */
export async function withKeepers<T>(
  addresses: string,
  count: number,
  work: (keepers: readonly Keeper[]) => Promise<T>,
): Promise<T> {
  const keepers = await Promise.all(Array.from({ length: count }, () => connectAlone(addresses, TTL_MS)))
  try {
    return await work(keepers)
  } finally {
    await Promise.all(keepers.map((keeper) => keeper.close({ waitFor: 'work' })))
  }
}

/** Each worker has its own lock. */
export function ownLocks(keepers: readonly Keeper[]): (worker: number) => RunCycle {
  return (worker) => {
    const keeper = keepers[worker % keepers.length]!
    const name = `bench/${worker}`
    return async () => {
      const lock = await keeper.lock(name)
      await lock.release()
    }
  }
}

function nowMs(): number {
  return performance.timeOrigin + performance.now()
}
