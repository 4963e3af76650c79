import { membersOf, type NodeId } from '../../../raft/index.js'
import type { Command } from '../../machine/commands/command.js'
import { memberName } from '../../platform/member-id.js'
import type { Proposals } from '../../replica/proposals/proposals.js'
import type { Replica } from '../../replica/replica.js'
import type { ClusterStart } from './cluster-start.js'

/**
 * The feature level assumed for a disconnected member. Every release that can be upgraded to this one
 * supports it.
 */
const LEVEL_OF_ABSENT_MEMBER = 6

export interface FeatureLevelParts {
  readonly self: NodeId
  readonly replica: Pick<Replica, 'status' | 'hasAppliedTerm' | 'machine'>
  readonly proposals: Pick<Proposals, 'proposeOnce'>
  readonly clusterStart: ClusterStart
  /** Returns the highest feature level that each connected peer supports. */
  readonly levels: () => ReadonlyMap<NodeId, number>
}

/**
 * On the leader, raises the feature level of the cluster once all members, including learners, support it.
 * From that entry on, peers refuse nodes with older versions.
 */
export class FeatureLevel {
  readonly #parts: FeatureLevelParts

  constructor(parts: FeatureLevelParts) {
    this.#parts = parts
  }

  /**
   * Call this when the leader, the members or their versions may have changed. A raise of the level is not
   * retried under the next leader, because a member may have been downgraded by then.
   */
  onNews(): void {
    const { replica, proposals, clusterStart } = this.#parts
    const { machine, status } = replica
    if (!status.serving || !replica.hasAppliedTerm) return
    const level = this.#leastOfMembers()
    const commands: Command[] = level > machine.level ? [{ op: 'raiseFeatureLevel', level }] : []
    commands.push(...clusterStart.commandsFor(machine))
    if (commands.length > 0) proposals.proposeOnce(commands)
  }

  /** Says which members keep the level from rising, as far as this node knows, and what to do about them. */
  problem(): string {
    const { self, replica, levels } = this.#parts
    const { level, levelMax } = replica.machine
    const known = levels()
    const causes = membersOf(replica.status.config)
      .filter((id) => id !== self && (known.get(id) ?? 0) < levelMax)
      .map(
        (id) =>
          `node ${memberName(id)} ${known.has(id) ? 'runs an older version: upgrade it' : 'is not connected, so its version is unknown: start it, or remove it'}`,
      )
    const cause =
      causes.join('; ') || 'the leader has only just heard from all members, or does not reach one: try again'
    return `the cluster is on level ${level} because ${cause}`
  }

  #leastOfMembers(): number {
    const { self, replica, levels } = this.#parts
    const known = levels()
    const ids = membersOf(replica.status.config)
    const { founding, claims, levelMax } = replica.machine
    // A new or restored cluster has never run an older version, so absent members do not hold its level back.
    // The token check excludes a migrated cluster, which also lacks a founding id.
    const isBeginning = founding.id === 0 && (founding.isAwaited || claims.nextToken === 1)
    const ofAbsent = isBeginning ? levelMax : LEVEL_OF_ABSENT_MEMBER
    const ofPeers = ids.filter((id) => id !== self).map((id) => known.get(id) ?? ofAbsent)
    return Math.min(levelMax, ...ofPeers)
  }
}
