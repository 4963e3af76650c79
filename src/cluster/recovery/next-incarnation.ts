import { join } from 'node:path'
import type { LeaderView } from '../../client/reading/operator.js'
import type { NodeConfig } from '../../platform/config/config.js'
import { DataError } from '../../platform/data-error.js'
import type { Logger } from '../../platform/log/logger.js'
import { memberName, nextIncarnation, numberOf } from '../../platform/member-id.js'
import { QUARANTINE, reinitialiseNodeDisk, revokeFounding } from '../../storage/node-disk/index.js'

/** A node that has lost its data can't rejoin its cluster by itself. The message says what to do. */
export class CannotRejoinError extends DataError {
  override readonly name = 'CannotRejoinError'
}

/**
 * Replaces this node's disk with an empty one for its next incarnation. Resolves with false, and changes
 * nothing, if the leader must be asked again. Rejects with the errors of `nextIncarnationOf` and
 * `reinitialiseNodeDisk`.
 */
export async function beginNextIncarnation(
  config: NodeConfig,
  seen: LeaderView,
  logger: Logger,
): Promise<boolean> {
  const { clusterId, data } = config
  const next = nextIncarnationOf(config, seen)
  if (next === undefined) return false
  const { nodeId, votes } = next
  await revokeFounding(data)
  await reinitialiseNodeDisk(data, { clusterId, nodeId, votes })
  logger.warn(
    { member: memberName(nodeId), quarantine: join(data, QUARANTINE) },
    'this node restarts with an empty disk, as its next incarnation',
  )
  return true
}

/**
 * Returns the member id under which a node that has lost its data rejoins, and whether it should vote.
 * Returns undefined while the node's removal may still be undone. Throws a `CannotRejoinError`.
 */
export function nextIncarnationOf(
  config: Pick<NodeConfig, 'id' | 'clusterId'>,
  { clusterId, members, changing }: LeaderView,
): { readonly nodeId: number; readonly votes: boolean } | undefined {
  const { id } = config
  if (clusterId !== config.clusterId) {
    throw new CannotRejoinError(
      `the configuration of node ${id} has cluster '${config.clusterId}', but the other nodes in it are of cluster '${clusterId}': correct it`,
    )
  }
  const incarnations = members.filter((member) => numberOf(member.id) === id).sort((a, b) => a.id - b.id)
  const last = incarnations.at(-1)
  if (last === undefined) {
    if (changing) return undefined
    throw new CannotRejoinError(
      `node ${id} is no longer a member: see "lockkeeper members", and add it as a new node with a new number`,
    )
  }
  const next = nextIncarnation(last.id)
  if (next === undefined) {
    throw new CannotRejoinError(
      `node ${id} has used all its incarnations: remove it, and add it as a new node with a new number`,
    )
  }
  return { nodeId: next, votes: incarnations.some(({ voter }) => voter) }
}
