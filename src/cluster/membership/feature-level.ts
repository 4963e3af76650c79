import { membersOf, type NodeId } from '../../../raft/index.js'
import type { Command } from '../../machine/commands/command.js'
import type { Proposals } from '../../replica/proposals/proposals.js'
import type { Replica } from '../../replica/replica.js'
import type { ClusterStart } from './cluster-start.js'

export interface FeatureLevelParts {
  readonly self: NodeId
  readonly replica: Pick<Replica, 'status' | 'hasAppliedTerm' | 'machine'>
  readonly proposals: Pick<Proposals, 'proposeOnce'>
  readonly clusterStart: ClusterStart
  /** What the version of each peer with an open stream knows. */
  readonly levels: () => ReadonlyMap<NodeId, number>
}

/**
 * The leader raises the feature level of the cluster once every member, learners too, runs a version that knows it. From
 * that entry on peers refuse a node with an older one.
 */
export class FeatureLevel {
  readonly #parts: FeatureLevelParts

  constructor(parts: FeatureLevelParts) {
    this.#parts = parts
  }

  /**
   * Leadership, the members or their versions may have changed. The command goes into the log of this leader or nowhere: if the next
   * leader got it, a member might run the old version again by then.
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

  #leastOfMembers(): number {
    const { self, replica, levels } = this.#parts
    const known = levels()
    const ids = membersOf(replica.status.config)
    return Math.min(...ids.map((id) => (id === self ? replica.machine.levelMax : (known.get(id) ?? 0))))
  }
}
