import { firstTokenAt } from '../../../machine/cluster/founding.js'
import type { Machine } from '../../../machine/machine.js'
import { ClockBehindError } from '../../../platform/clock-behind-error.js'
import type { LogPosition } from '../../../replica/ports/log-store.js'
import { encodeChange } from '../../../replica/record-codec.js'
import { seedNodeDisk } from '../../../storage/node-disk/index.js'
import { type BackupSource, nameOf, readBackup } from './read.js'
import { SameClusterError } from './same-cluster-error.js'

export interface RestoreTarget {
  /** The name of the new cluster, which must differ from the name in the backup. */
  readonly clusterId: string
  readonly nodeId: number
  readonly voters: readonly number[]
  /** The node's data directory, which must be missing or unused: see `seedNodeDisk`. */
  readonly directory: string
  /** Paths that are allowed to exist in the directory, such as the backup itself. */
  readonly expected?: readonly string[]
  /**
   * The wall clock. It is read after the backup has been read, because a piped backup may be newer than this
   * process.
   */
  readonly wallMs: () => number
}

export interface Restored extends Seeded {
  /** The name of the cluster that was backed up. */
  readonly from: string
  readonly takenAt: string
  readonly index: number
}

export interface Seeded {
  /** A lower bound for the new cluster's tokens, which its first leader later derives from its clock. */
  readonly nextToken: number
  readonly kept: Kept
}

export interface Kept {
  readonly hasAccessControl: boolean
  readonly roles: number
  readonly users: number
  readonly tokens: number
  readonly storedResults: number
  readonly suspensions: number
  readonly cooldowns: number
  readonly interventions: number
}

/**
 * Makes the data directory of one node from a backup. All nodes of the new cluster begin with the same state,
 * which has no sessions and no claims: see `Machine.restoredCluster`. Nothing is written unless the backup is
 * intact. Rejects with a `DamagedBackupError`, a `SameClusterError`, a `ClockBehindError`, an
 * `UnusableDirectoryError`, a `LockedDirectoryError`, or the system's error if the backup can't be read.
 */
export async function restoreBackup(source: BackupSource, target: RestoreTarget): Promise<Restored> {
  const { header, machine } = await readBackup(source)
  const { clusterId, index, term, takenAt } = header
  if (clusterId === target.clusterId) {
    throw new SameClusterError(
      `${nameOf(source)} is a backup of cluster '${clusterId}', and the new cluster must have another name, so that their nodes and clients can't be mixed up: change cluster.id in the configuration`,
    )
  }
  const successor = machine.restoredCluster(Date.parse(takenAt))
  successor.revocations.addFormerCluster(clusterId)
  return { from: clusterId, takenAt, index, ...(await seedSuccessor(successor, { index, term }, target)) }
}

/**
 * Writes the disk of a node whose first state is `successor`. Rejects with a `ClockBehindError` or an error
 * of `seed`.
 */
export async function seedSuccessor(
  successor: Machine,
  { index, term }: LogPosition,
  target: RestoreTarget,
  seed = seedNodeDisk,
): Promise<Seeded> {
  const { earliestMs } = successor.founding
  const nowMs = target.wallMs()
  if (nowMs < earliestMs) throw new ClockBehindError(nowMs, earliestMs)
  const nextToken = firstTokenAt(nowMs)
  const voters = [...target.voters].sort((a, b) => a - b)
  const start = { index, term, config: { voters, outgoing: [], learners: [] } }
  const identity = { clusterId: target.clusterId, nodeId: target.nodeId }
  const records = [successor.beginCheckpoint(), ...successor.dirtyRecords.take(Number.POSITIVE_INFINITY)]
  await seed(target.directory, identity, start, records.map(encodeChange), target.expected)
  return { nextToken, kept: keptIn(successor) }
}

function keptIn({ access: { policy }, nameAttributes, interventions }: Machine): Kept {
  const counts = { storedResult: 0, suspension: 0, cooldown: 0, capacity: 0 }
  for (const { kind } of nameAttributes.values()) counts[kind]++
  return {
    hasAccessControl: policy.isEnabled,
    roles: policy.roles.length,
    users: policy.users.length,
    tokens: policy.tokens.length,
    storedResults: counts.storedResult,
    suspensions: counts.suspension,
    cooldowns: counts.cooldown,
    interventions: interventions.all.length,
  }
}
