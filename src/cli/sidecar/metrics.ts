import { Registry } from '@prometheus-io/client'
import { addMetric } from '../../server/metrics/metric.js'

const GAUGES = {
  is_leader: '1 while /leader answers 200.',
  check_passes: '1 if the last check has passed, or there is no --check.',
  demotion_failed: '1 from a failed --on-lost until one succeeds, or a new term begins.',
}

/** `read` is called at each scrape. */
export function sidecarMetrics(election: string, read: () => Record<keyof typeof GAUGES, boolean>): Registry {
  const registry = new Registry()
  for (const gauge of Object.keys(GAUGES) as (keyof typeof GAUGES)[])
    addMetric(registry, {
      name: `lockkeeper_sidecar_${gauge}`,
      help: GAUGES[gauge],
      labelNames: ['election'],
      read: () => [[{ election }, read()[gauge]]],
    })
  return registry
}
