import type { Registry } from '@prometheus-io/client'
import { addMetric } from './metric.js'
import type { ObservedParts } from './node-state.js'
import type { StuckNames } from './stuck-names.js'

/** Adds the metrics that show what keeps a name from being granted, or work from running (P13). */
export function addStuckMetrics(
  registry: Registry,
  replica: ObservedParts['replica'],
  stuck: StuckNames,
): void {
  const secondsSince = (at: number | undefined): number =>
    at === undefined ? 0 : Math.max(0, replica.clusterNow() - at) / 1_000
  // This metric must be registered first, so that its `catchUp` runs before the metrics below are read.
  addMetric(registry, {
    name: 'lockkeeper_longest_blocking_hold_seconds',
    help: 'Age of the oldest hold for which a request waits, or that has refused a try or outlasted a wait within an hour, without leaderships.',
    read: () => {
      stuck.catchUp()
      return secondsSince(stuck.oldestHoldSince(replica.clusterNow()))
    },
  })
  addMetric(registry, {
    name: 'lockkeeper_longest_lock_wait_seconds',
    help: 'Time for which the oldest waiting request has waited, up to a second more, without the candidates of elections.',
    read: () => secondsSince(replica.machine.claims.lockWaits.oldestSince),
  })
  addMetric(registry, {
    name: 'lockkeeper_leaderless_elections',
    help: 'Elections that have candidates and no leader.',
    read: () => stuck.leaderless.size,
  })
  addMetric(registry, {
    name: 'lockkeeper_unknown_keys',
    help: 'Keys of work that is done once whose outcome is unknown, and that need settling.',
    read: () => stuck.unknown.size,
  })
  addMetric(registry, {
    name: 'lockkeeper_suspended_names',
    help: 'Names that are suspended.',
    read: () => replica.machine.nameAttributes.counts.suspension,
  })
  addMetric(registry, {
    name: 'lockkeeper_cooldown_names',
    help: 'Names that are in cooldown.',
    read: () => replica.machine.nameAttributes.counts.cooldown,
  })
}
