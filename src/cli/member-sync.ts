import { RefusedError, UnreachableError } from '../client/errors.js'
import type { LeaderView, Operator } from '../client/reading/operator.js'
import type { ConfiguredNode } from '../platform/config/config.js'
import { memberName, numberOf } from '../platform/member-id.js'
import { CliError, EXIT } from './exit-codes.js'
import { findMember } from './members.js'

type ListedNode = Pick<ConfiguredNode, 'id' | 'peer' | 'client'>
type SeenMember = LeaderView['members'][number]

export interface MemberSyncParts {
  readonly clusterId: string
  readonly nodes: readonly ListedNode[]
  /**
   * If true, no node is added, and nothing changes unless a rolling restart from the highest number down is
   * safe.
   */
  readonly beforeRollout: boolean
  readonly operator: Pick<Operator, 'members' | 'change'>
  /** Asks a node for its member identity. Rejects with the client library's errors. */
  readonly identify: (node: ListedNode) => Promise<NodeIdentity>
}

interface NodeIdentity {
  readonly clusterId: string
  readonly nodeId: number
  readonly topology?:
    | { readonly foundingId?: number | undefined; readonly members: readonly unknown[] }
    | undefined
}

export type SyncOutcome =
  { readonly kind: 'done' } | { readonly kind: 'changed' | 'waiting'; readonly message: string }

/**
 * The errors after which a retry may succeed. `INVALID` means that a rejoining node has changed the members
 * meanwhile.
 */
const TEMPORARY: readonly string[] = ['NOT_READY', 'BUSY', 'TIMEOUT', 'NO_LEADER', 'STOPPING', 'INVALID']

/**
 * Makes the listed nodes the cluster's voters, one change at a time. Each step starts from the leader's
 * member list, so the sync can be interrupted and repeated. Nodes are compared by number, ignoring
 * incarnations.
 */
export class MemberSync {
  readonly #parts: MemberSyncParts
  /** The end of the leader's log at the first step. A voter that has this entry has caught up. */
  #firstIndex: number | undefined

  constructor(parts: MemberSyncParts) {
    this.#parts = parts
  }

  /**
   * Makes at most one change. Rejects with the operator's errors, or with a `CliError` if the nodes belong to
   * another cluster.
   */
  async step(): Promise<SyncOutcome> {
    if (this.#parts.beforeRollout && (await this.#areAllEmpty())) return { kind: 'done' }
    const view = await this.#parts.operator.members()
    this.#assertCluster('the running nodes are', view.clusterId)
    this.#firstIndex ??= view.lastIndex
    if (view.changing) return { kind: 'waiting', message: 'a change of the members is in progress' }
    const problem = this.#parts.beforeRollout ? this.#rolloutProblem(view, this.#firstIndex) : undefined
    if (problem !== undefined) return { kind: 'waiting', message: problem }
    const obstacles: string[] = []
    for (const change of this.#changes(view)) {
      try {
        return { kind: 'changed', message: await change() }
      } catch (error) {
        if (!(error instanceof RefusedError && TEMPORARY.includes(error.code))) throw error
        obstacles.push(error.message)
      }
    }
    return obstacles.length === 0 ? { kind: 'done' } : { kind: 'waiting', message: obstacles.join('; ') }
  }

  /** True if all nodes are still waiting for a cluster, so a rollout has no majority to lose. */
  async #areAllEmpty(): Promise<boolean> {
    const { nodes, identify } = this.#parts
    const replies = await Promise.allSettled(nodes.map(identify))
    const waiting = replies
      .flatMap((reply) => (reply.status === 'fulfilled' ? [reply.value] : []))
      .filter(({ topology }) => topology?.members.length === 0 && !topology.foundingId)
    // Even an empty node is configured for a cluster, which must be this one.
    for (const { clusterId, nodeId } of waiting)
      this.#assertCluster(`node ${memberName(nodeId)} is`, clusterId)
    return waiting.length === nodes.length
  }

  /**
   * Returns the possible next changes, best first. Unlisted members that are down are removed first, because
   * they count toward the quorum. Those that run stay until their replacements vote.
   */
  #changes({ members }: LeaderView): (() => Promise<string>)[] {
    const { nodes, beforeRollout } = this.#parts
    const missing = nodes.filter((node) => members.every(({ id }) => numberOf(id) !== node.id))
    const learners = members.filter((member) => !member.voter && this.#isListed(member))
    const growth = beforeRollout
      ? []
      : [
          ...learners.map((each) => () => this.#promote(each)),
          ...missing.map((each) => () => this.#add(each)),
        ]
    const surplus = members.filter((member) => !this.#isListed(member))
    const removals = (isConnected: boolean): (() => Promise<string>)[] =>
      surplus.filter(({ connected }) => connected === isConnected).map((each) => () => this.#remove(each))
    return [...removals(false), ...(growth.length > 0 ? growth : removals(true))]
  }

  /**
   * Returns why a rolling restart would lose the majority, if it would. Only the first restart is checked,
   * because a StatefulSet restarts further pods only when the earlier ones are ready. A single voter passes,
   * because it can't avoid downtime.
   */
  #rolloutProblem({ members }: LeaderView, index: number): string | undefined {
    const voters = members.filter((member) => member.voter && this.#isListed(member))
    const first = voters.length > 1 ? Math.max(...voters.map(({ id }) => numberOf(id))) : undefined
    const others = voters.filter(({ id }) => numberOf(id) !== first)
    const lacking = others.filter(({ connected, matchIndex }) => !connected || matchIndex < index)
    const left = others.length - lacking.length
    if (left > voters.length / 2) return undefined
    const causes = [
      ...lacking.map(({ id, connected }) => `node ${memberName(id)} is ${connected ? 'behind' : 'down'}`),
      ...(first === undefined ? [] : [`node ${first} would be restarted`]),
    ]
    return `only ${left} of ${voters.length} voters would be left, which is not a majority (${causes.join(', ')})`
  }

  /**
   * Adds the node under the member id on its disk. For a removed node that kept its data, this is as safe as
   * returning from an outage.
   */
  async #add(node: ListedNode): Promise<string> {
    const { clusterId, nodeId: id } = await this.#parts.identify(node).catch((error: unknown) => {
      if (!(error instanceof UnreachableError)) throw error
      throw new RefusedError('NOT_READY', `node ${node.id} does not reply at ${node.client}; start it`)
    })
    this.#assertCluster(`node ${node.id} is`, clusterId)
    if (numberOf(id) !== node.id)
      throw new CliError(
        EXIT.config,
        `${node.client} is node ${numberOf(id)}, not ${node.id}: check the addresses`,
      )
    const request = { id, peerAddress: node.peer, clientAddress: node.client }
    await this.#parts.operator.change('addMember', request, (seen) => findMember(seen, id) !== undefined)
    return `Node ${memberName(id)} is a member now.`
  }

  async #promote({ id }: SeenMember): Promise<string> {
    await this.#parts.operator.change('promoteMember', { id }, (seen) => findMember(seen, id)?.voter === true)
    return `Node ${memberName(id)} is a voter now.`
  }

  async #remove({ id }: SeenMember): Promise<string> {
    await this.#parts.operator.change('removeMember', { id }, (seen) => findMember(seen, id) === undefined)
    return `Removed node ${memberName(id)}.`
  }

  #isListed(member: SeenMember): boolean {
    return this.#parts.nodes.some(({ id }) => id === numberOf(member.id))
  }

  #assertCluster(subject: string, found: string): void {
    const { clusterId } = this.#parts
    if (found === clusterId) return
    const remedy = 'a cluster keeps its id, and only a restore makes one with another'
    throw new CliError(EXIT.config, `${subject} of cluster '${found}', not '${clusterId}': ${remedy}`)
  }
}
