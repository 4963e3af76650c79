/** Measures strict calls of `once` with new keys, in turns with locks. */
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { ownLocks, type RunCycle, runLoad, withKeepers } from './load.js'
import { median } from './peers/report.js'

export interface OnceTimes {
  readonly rounds: number
  readonly measuredMs: number
  readonly warmUpMs: number
}

export interface OnceFigures {
  readonly workers: number
  readonly 'locks/s': number
  readonly 'calls of once/s': number
  /** The median of the rounds. */
  readonly ratio: number
}

export const ONCE_TIMES: OnceTimes = { rounds: 7, measuredMs: 2_000, warmUpMs: 5_000 }
const WORKERS = [1, 32]
const SETTLE_MS = 200
/** Results expire as fast as they are stored, so the rate includes their removal. */
const RESULT_TTL_MS = 100

/** Rejects if a call has failed. */
export async function measureOnce({ rounds, measuredMs, warmUpMs }: OnceTimes): Promise<OnceFigures[]> {
  await using cluster = await LocalCluster.start()
  return await withKeepers(cluster.addresses, 1, async (keepers) => {
    let keys = 0
    const locks = ownLocks(keepers)
    const calls = (): RunCycle => async () => {
      await keepers[0]!.once(`bench/charge-${keys++}`, () => ({ receipt: 'r-17' }), { ttl: RESULT_TTL_MS })
    }
    for (const cycleOf of [locks, calls]) await rateOf(cycleOf, Math.max(...WORKERS), warmUpMs)
    const figures: OnceFigures[] = []
    for (const workers of WORKERS) {
      const pairs: [number, number][] = []
      for (let round = 0; round < rounds; round++)
        pairs.push([await rateOf(locks, workers, measuredMs), await rateOf(calls, workers, measuredMs)])
      figures.push({
        workers,
        'locks/s': median(pairs.map(([lock]) => lock)),
        'calls of once/s': median(pairs.map(([, call]) => call)),
        ratio: Number(median(pairs.map(([lock, call]) => call / lock)).toFixed(2)),
      })
    }
    return figures
  })
}

async function rateOf(
  cycleOf: (worker: number) => RunCycle,
  workers: number,
  measuredMs: number,
): Promise<number> {
  const { figures } = await runLoad({ workers, warmUpMs: SETTLE_MS, measuredMs }, cycleOf)
  if (figures.failed > 0) throw new Error(`${figures.failed} calls have failed`)
  return figures.cyclesPerSecond
}
