import { setTimeout as sleep } from 'node:timers/promises'
import { quantile } from '../bench/quantile.js'
import type { FailoverCluster } from './failover-cluster.js'
import { Workers } from './workers.js'

const CLIENTS = 3
/** Long, so that no regular renewal detects the failure early. */
const TTL_MS = 30_000
/** The period before the failure that serves for comparison. */
const BASELINE_MS = 1_000
/** The minimum period to measure after the failure. */
const MEASURED_MS = 1_000
/** The cluster must have recovered by then. */
const RECOVERY_MS_MAX = 20_000

export interface FailoverTrial {
  /** From the failure to the first grant of an acquire that was sent after it, at the fastest client. */
  readonly firstGrantMs: number
  /** The same at the slowest client. */
  readonly lastGrantMs: number
  /** The latency of the slowest request after the failure, minus the median before it. */
  readonly addedMs: number
  readonly failures: readonly string[]
}

/**
 * Makes the leader fail while clients that are connected to it acquire and release locks, and heals it. Rejects with
 * the reason of `interrupted`, or if the cluster does not recover.
 */
export async function runTrial(
  failover: FailoverCluster,
  number: number,
  interrupted: AbortSignal,
): Promise<FailoverTrial> {
  const { cluster } = failover
  const leader = await cluster.settled()
  const keepers = await Promise.all(
    Array.from({ length: CLIENTS }, (_, k) =>
      failover.connect(leader, { label: `client ${k}`, ttlMs: TTL_MS }),
    ),
  )
  const workers = new Workers(keepers)
  try {
    await sleep(BASELINE_MS, undefined, { signal: interrupted })
    const failedMs = performance.now()
    const failure = failover.fail(leader)
    const limit = AbortSignal.any([interrupted, AbortSignal.timeout(RECOVERY_MS_MAX)])
    // These acquires are sent after the signal or the cut, so the failed leader can't reply to them.
    const [grantsMs] = await Promise.all([workers.probe(`${number}`, limit), failure])
    await sleep(Math.max(0, failedMs + MEASURED_MS - performance.now()), undefined, { signal: interrupted })
    const baselineMs = quantile(workers.latenciesMs(failedMs - BASELINE_MS, failedMs), 0.5)
    await failover.heal(leader)
    await cluster.settled()
    await workers.stop()
    const addedMs = workers.latenciesMs(failedMs, failedMs + MEASURED_MS).at(-1)! - baselineMs
    return { firstGrantMs: grantsMs[0]!, lastGrantMs: grantsMs.at(-1)!, addedMs, failures: workers.failures }
  } catch (error) {
    // This ends the requests of the workers.
    await Promise.all(keepers.map((keeper) => keeper.close()))
    await workers.stop()
    throw error
  }
}
