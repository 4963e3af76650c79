/** The four main lock statistics of docs/operate/metrics.md, computed from one node's `/metrics`. */
export interface LockReading {
  /** The time of the reading, in seconds since 1970. */
  readonly atS: number
  /** The 99th percentile of the time from request to grant. Undefined if nothing was granted. */
  readonly waitP99Ms: number | undefined
  /** The number of queued requests as a percentage of the grants. */
  readonly waitedPercent: number | undefined
  readonly locksPerS: number
  readonly deadlocksPerS: number
}

/** Counters that only grow while the node runs. */
export interface Counters {
  readonly atS: number
  /** The cumulative histogram of waits, by upper bound in seconds. */
  readonly waits: ReadonlyMap<number, number>
  readonly waitedS: number
  readonly granted: number
  readonly queued: number
  readonly deadlocks: number
}

const SAMPLE = /^lockkeeper_(\w+)\{(.*)\} (\S+)$/gm

/** Parses `metrics`, which is in the Prometheus text format. */
export function countersIn(metrics: string, atS: number): Counters {
  const waits = new Map<number, number>()
  const sums = { waitedS: 0, granted: 0, queued: 0, deadlocks: 0 }
  for (const [, name, labels = '', value] of metrics.matchAll(SAMPLE)) {
    const count = Number(value)
    if (name === 'lock_wait_seconds_bucket') {
      const bound = Number(/le="([^"]*)"/.exec(labels)![1]!.replace('+Inf', 'Infinity'))
      waits.set(bound, (waits.get(bound) ?? 0) + count)
    } else if (name === 'lock_wait_seconds_count') sums.granted += count
    else if (name === 'lock_wait_seconds_sum') sums.waitedS += count
    else if (name === 'lock_queued_total') sums.queued += count
    else if (name === 'refusals_total' && labels.includes('code="DEADLOCK"')) sums.deadlocks += count
  }
  return { atS, waits, ...sums }
}

/**
 * Returns the figures for the interval. Undefined if the time has not advanced or the counters went back, as
 * after a restart.
 */
export function figuresBetween(before: Counters, after: Counters): LockReading | undefined {
  const seconds = after.atS - before.atS
  const granted = after.granted - before.granted
  if (granted < 0 || seconds <= 0) return undefined
  return {
    atS: after.atS,
    waitP99Ms: granted === 0 ? undefined : 1_000 * quantile(0.99, before, after),
    waitedPercent:
      granted === 0 ? undefined : Math.min(100, (100 * (after.queued - before.queued)) / granted),
    locksPerS: granted / seconds,
    deadlocksPerS: (after.deadlocks - before.deadlocks) / seconds,
  }
}

/**
 * Estimates a quantile as the lowest mean wait that its histogram bucket can have, given the sum of all
 * waits. The buckets are too wide to interpolate: one wait of 63 s would become 298 s.
 */
function quantile(part: number, before: Counters, after: Counters): number {
  const bounds = [...after.waits.keys()].sort((one, other) => one - other)
  const upTo = bounds.map((bound) => after.waits.get(bound)! - (before.waits.get(bound) ?? 0))
  const counts = upTo.map((count, k) => count - (upTo[k - 1] ?? 0))
  const at = upTo.findIndex((count) => count >= part * (after.granted - before.granted))
  if (at < 0) return 0
  const othersMaxS = counts.reduce(
    (sum, count, k) => (k === at || count === 0 ? sum : sum + count * bounds[k]!),
    0,
  )
  return Math.max(bounds[at - 1] ?? 0, (after.waitedS - before.waitedS - othersMaxS) / counts[at]!)
}
