import type { Metric, Registry } from '@prometheus-io/client'

/**
 * A histogram of durations. It replaces that of the metrics library, which takes a microsecond per value, a
 * tenth of the cost of a lock and its release.
 */
export class Durations {
  readonly #boundsMs: readonly number[]
  /** One count for each bound, and a last one for longer durations. */
  readonly #counts: Float64Array
  #sumMs = 0

  constructor(boundsMs: readonly number[]) {
    this.#boundsMs = boundsMs
    this.#counts = new Float64Array(boundsMs.length + 1)
  }

  add(ms: number): void {
    let bucket = 0
    while (ms > this.#boundsMs[bucket]!) bucket++
    this.#counts[bucket]!++
    this.#sumMs += ms
  }

  /** Returns the values in the form of Prometheus: cumulative buckets, and times in seconds. */
  valuesOf(name: string, labels: Readonly<Record<string, string>>): HistogramValue[] {
    let count = 0
    const buckets = [...this.#counts].map((inBucket, k) => {
      count += inBucket
      const le = k < this.#boundsMs.length ? String(this.#boundsMs[k]! / 1_000) : '+Inf'
      return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: count }
    })
    return [
      ...buckets,
      { metricName: `${name}_sum`, labels, value: this.#sumMs / 1_000 },
      { metricName: `${name}_count`, labels, value: count },
    ]
  }
}

interface HistogramValue {
  readonly metricName: string
  readonly labels: Readonly<Record<string, string>>
  readonly value: number
}

export interface DurationsSpec {
  readonly name: string
  readonly help: string
  readonly read: () => Iterable<readonly [labels: Readonly<Record<string, string>>, durations: Durations]>
}

export function addDurations(registry: Registry, { name, help, read }: DurationsSpec): void {
  const values = () => [...read()].flatMap(([labels, durations]) => durations.valuesOf(name, labels))
  const metric = {
    name,
    help,
    type: 'histogram',
    get: async () => ({ name, help, type: 'histogram', values: values() }),
  }
  // The cast is safe, because a registry uses only these members of a metric.
  registry.registerMetric(metric as unknown as Metric)
}
