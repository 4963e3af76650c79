import { Counter, Gauge, type Registry } from '@prometheus-io/client'

type Labels = Readonly<Record<string, string>>

/** A metric whose value is read from the node at each scrape. */
export interface MetricSpec {
  /** A name that ends in `_total` makes the metric a counter, and any other a gauge. */
  readonly name: string
  readonly help: string
  readonly labelNames?: readonly string[]
  /** Called for each scrape, so it must be fast. A boolean is exported as 0 or 1. */
  readonly read: () => number | boolean | Iterable<readonly [labels: Labels, value: number | boolean]>
}

export function addMetric(registry: Registry, { name, help, labelNames = [], read }: MetricSpec): void {
  const collect = function (this: Gauge<string> | Counter<string>): void {
    this.reset()
    const values = read()
    if (typeof values !== 'object') this.inc(Number(values))
    else for (const [labels, value] of values) this.inc(labels, Number(value))
  }
  const spec = { name, help, labelNames: [...labelNames], collect, registers: [registry] }
  if (name.endsWith('_total')) new Counter(spec)
  else new Gauge(spec)
}
