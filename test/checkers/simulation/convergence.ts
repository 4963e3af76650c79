/** The states that a cluster must reach after the faults. */
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import type { Cluster } from './cluster.js'

export function isLed({ leader, members }: Cluster): boolean {
  if (leader === undefined || members === undefined) return false
  return members.every(({ replica }) => replica.status.leader === leader.id)
}

export function isSettled({ members = [] }: Cluster): boolean {
  const newest = Math.max(...members.map(({ replica }) => replica.status.lastIndex))
  return members.every(({ replica }) => replica.appliedIndex === newest)
}

export function isAnnounced(cluster: Cluster): boolean {
  const { leader, members = [] } = cluster
  if (leader === undefined) return false
  const { level, disks } = leader.replica.machine
  const areKnown = members.every(({ id }) => disks.all.get(id) === cluster.diskOf(id))
  return level === FEATURE_LEVEL && disks.all.size === members.length && areKnown
}
