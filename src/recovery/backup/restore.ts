import { firstTokenAt } from '../../machine/founding.js'
import { ClockBehindError } from '../../platform/clock-behind-error.js'
import { encodeChange } from '../../replica/record-codec.js'
import { seedNodeDisk } from '../../storage/node-disk/index.js'
import { readBackup } from './read.js'
import { SameClusterError } from './same-cluster-error.js'

/** One node of a new cluster that begins with a backup. */
export interface RestoreTarget {
  /** The name of the new cluster, which must not be that of the backup's. */
  readonly clusterId: string
  readonly nodeId: number
  /** All voters of the new cluster. */
  readonly voters: readonly number[]
  /** Its data directory, which must be missing or empty. */
  readonly directory: string
  /** By the wall clock. */
  readonly nowMs: number
}

export interface Restored {
  /** The cluster that was backed up. */
  readonly from: string
  readonly takenAt: string
  readonly index: number
  /** A lower bound of the new cluster's tokens: the first one comes from the clock of its first leader, which starts later. */
  readonly nextToken: number
}

/**
 * Makes the data directory of one node from a backup. All nodes of the new cluster begin with the same state, which has
 * no sessions and no claims: see `Machine.restoredCluster`. Nothing is written unless the backup is intact.
 * Rejects with a `DamagedBackupError`, a `SameClusterError`, a `ClockBehindError`, an `UnusableDirectoryError`, or the
 * system's error if `file` can't be read.
 */
export async function restoreBackup(file: string, target: RestoreTarget): Promise<Restored> {
  const { header, machine } = await readBackup(file)
  const { clusterId, index, term, takenAt } = header
  if (clusterId === target.clusterId) {
    throw new SameClusterError(
      `${file} is a backup of cluster '${clusterId}', and the new cluster must have another name, so that their nodes and clients can't be mixed up: change cluster.id in the configuration`,
    )
  }
  const successor = machine.restoredCluster(Date.parse(takenAt))
  const { earliestMs } = successor.founding
  if (target.nowMs < earliestMs) throw new ClockBehindError(target.nowMs, earliestMs)
  const nextToken = firstTokenAt(target.nowMs)
  const voters = [...target.voters].sort((a, b) => a - b)
  const start = { index, term, config: { voters, outgoing: [], learners: [] } }
  const identity = { clusterId: target.clusterId, nodeId: target.nodeId }
  await seedNodeDisk(target.directory, identity, start, [encodeChange(successor.beginCheckpoint())])
  return { from: clusterId, takenAt, index, nextToken }
}
