import { Counter, Gauge, type Registry } from '@prometheus-io/client'

type Labels = Readonly<Record<string, string>>

/** A figure that the node has anyway. */
export interface MetricSpec {
  /** Ends in `_total` if it only grows, from the start of the process. */
  readonly name: string
  readonly help: string
  readonly labelNames?: readonly string[]
  /** Called for each scrape. Must not take long. A boolean is shown as 0 or 1. */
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
