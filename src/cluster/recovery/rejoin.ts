import { LockkeeperError, RefusedError } from '../../client/errors.js'
import { type LeaderView, Operator } from '../../client/reading/operator.js'
import { systemClock } from '../../platform/clock.js'
import type { NodeConfig } from '../../platform/config/config.js'
import type { Logger } from '../../platform/log/logger.js'
import { memberName, numberOf } from '../../platform/member-id.js'
import { pause } from '../../platform/pause.js'
import { othersOf, tlsOf } from './other-nodes.js'

const RETRY_MS = 500
/** A node is usually a member again within a few seconds. */
const STUCK_MS = 30_000

export interface RejoiningNode {
  readonly member: number
  /** Whether it is to have a vote, as the incarnation before it had. */
  readonly votes: boolean
  /** Whether a committed configuration has had it as a member, according to its own disk. */
  readonly wasMember: () => boolean
}

/**
 * Makes this running node a member of its cluster again, in place of its earlier incarnations: those are removed, and it becomes
 * a learner and, once it has caught up, a voter, if the one before was one. Each step can be repeated after a crash of any
 * node. If an operator has removed the new incarnation, it stays removed. Resolves when nothing is left to do or `signal` is aborted.
 */
export async function rejoin(
  config: NodeConfig,
  node: RejoiningNode,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  using operator = new Operator([...(await othersOf(config)), config.client], tlsOf(config))
  const rejoining = new Rejoin(operator, config, node)
  const member = memberName(node.member)
  const beganMs = systemClock.nowMs()
  while (!signal.aborted) {
    try {
      const outcome = await rejoining.step()
      if (outcome === 'rejoined') logger.info({ member }, 'the node has rejoined the cluster')
      if (outcome === 'removed')
        logger.warn({ member }, 'the node was removed from the cluster and stays out')
      if (outcome !== undefined) return
    } catch (error) {
      if (!(error instanceof LockkeeperError)) throw error
      const level = rejoining.isStuckAfter(systemClock.nowMs() - beganMs) ? 'error' : 'warn'
      logger[level]({ reason: error.message }, 'the node has not rejoined the cluster yet; retrying')
    }
    await pause(systemClock, RETRY_MS, signal)
  }
}

/** Takes one step after the other, each by the members that the leader lists at that moment. */
export class Rejoin {
  readonly #operator: Pick<Operator, 'members' | 'change'>
  readonly #config: Pick<NodeConfig, 'id' | 'peer' | 'client'>
  readonly #member: number
  readonly #votes: boolean
  readonly #wasMember: () => boolean
  /** The leader has listed it, without a change in progress. */
  #isMember = false

  constructor(
    operator: Pick<Operator, 'members' | 'change'>,
    config: Pick<NodeConfig, 'id' | 'peer' | 'client'>,
    { member, votes, wasMember }: RejoiningNode,
  ) {
    this.#operator = operator
    this.#config = config
    this.#member = member
    this.#votes = votes
    this.#wasMember = wasMember
  }

  /** Whether an operator must look. A learner is not stuck: it may need long to fetch a large state. */
  isStuckAfter(elapsedMs: number): boolean {
    return elapsedMs >= STUCK_MS && !this.#isMember && !this.#wasMember()
  }

  /** Undefined: there is more to do. */
  async step(): Promise<'rejoined' | 'removed' | undefined> {
    const { members, changing } = await this.#operator.members()
    const own = members.find(({ id }) => id === this.#member)
    if (own !== undefined && (own.voter || !this.#votes)) return 'rejoined'
    if (own === undefined && (this.#isMember || this.#wasMember())) return 'removed'
    // A change that is not committed yet may be undone.
    this.#isMember ||= own !== undefined && !changing
    const earlier = members.find(({ id }) => numberOf(id) === this.#config.id && id < this.#member)
    if (earlier !== undefined) await this.#remove(earlier)
    else if (own === undefined) await this.#add()
    else await this.#promote()
    return undefined
  }

  /** An earlier incarnation that is connected runs in another process. */
  async #remove({ id, connected }: LeaderView['members'][number]): Promise<void> {
    if (connected) {
      const { id: number } = this.#config
      throw new RefusedError(
        'NOT_READY',
        `member ${memberName(id)} is running elsewhere: stop the other process of node ${number}, or give this node a number of its own`,
      )
    }
    await this.#operator.change('removeMember', { id, rejoins: true }, (seen) => !this.#has(seen, id))
  }

  async #add(): Promise<void> {
    const { peer, client } = this.#config
    const request = { id: this.#member, peerAddress: peer, clientAddress: client }
    await this.#operator.change('addMember', request, (seen) => this.#has(seen, this.#member))
  }

  async #promote(): Promise<void> {
    const id = this.#member
    await this.#operator.change('promoteMember', { id }, ({ members }) =>
      members.some((member) => member.id === id && member.voter),
    )
  }

  #has({ members }: LeaderView, id: number): boolean {
    return members.some((member) => member.id === id)
  }
}
