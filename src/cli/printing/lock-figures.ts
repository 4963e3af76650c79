/** The four figures that say most about locks, as docs/operate/metrics.md defines them, computed from what `/metrics` shows of one node. */
export interface LockReading {
  /** When they were read, in s since 1970. */
  readonly atS: number
  /** Of the time from a request until its lock was granted, in ms; undefined if none was. */
  readonly waitP99Ms: number | undefined
  /** Of all requests, those that had to wait, in %. */
  readonly waitedPercent: number | undefined
  readonly locksPerS: number
  readonly deadlocksPerS: number
}

/** Counters that only grow while the node runs. */
export interface Counters {
  readonly atS: number
  /** This histogram maps each upper bound, in seconds, to the number of waits that were no longer. */
  readonly waits: ReadonlyMap<number, number>
  /** The sum of all waits. */
  readonly waitedS: number
  readonly granted: number
  readonly queued: number
  readonly deadlocks: number
}

const SAMPLE = /^lockkeeper_(\w+)\{(.*)\} (\S+)$/gm

/** `metrics`: in the text format of Prometheus. */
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

/** What happened between two readings. Undefined if the second one is of another node, or of one that was restarted. */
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
 * The least that the mean wait in the bucket of the quantile can be, so it never exceeds the longest wait. The buckets are wide: interpolating
 * would turn one wait of 63 s into 298 s.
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
