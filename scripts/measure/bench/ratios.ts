/** The README's comparison with etcd at full speed. */
import { type AlternationTimes, alternate } from './peers/alternation.js'
import type { ComparisonRow } from './peers/compare.js'
import { etcd } from './peers/systems/etcd.js'
import { lockkeeper } from './peers/systems/lockkeeper.js'
import { WORKLOADS } from './peers/workloads.js'

export const RATIO_WORKLOADS = ['1', 'hot', '256x256'] as const

export const RATIO_TIMES: AlternationTimes = {
  firstWarmUpMs: 15_000,
  warmUpMs: 500,
  measuredMs: 1_000,
  roundsMin: 40,
  durationMsMin: 600_000,
}

export async function measureRatios(
  times: AlternationTimes,
  onProgress: (text: string) => void,
): Promise<ComparisonRow[]> {
  await using theirs = await etcd.start((address) => address)
  await using ours = await lockkeeper.start((address) => address)
  const entrants = [
    { name: 'Lockkeeper', deployment: ours },
    { name: 'etcd', deployment: theirs },
  ]
  // The heaviest load comes first, because it warms up the servers.
  const workloads = RATIO_WORKLOADS.map((name) => WORKLOADS[name]!).reverse()
  return await alternate(entrants, workloads, times, onProgress)
}
