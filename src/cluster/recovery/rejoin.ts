import { join } from 'node:path'
import { LockkeeperError, RefusedError } from '../../client/errors.js'
import { type LeaderView, Operator } from '../../client/reading/operator.js'
import { systemClock } from '../../platform/clock.js'
import type { NodeConfig } from '../../platform/config/config.js'
import type { Logger } from '../../platform/log/logger.js'
import { memberName, numberOf } from '../../platform/member-id.js'
import { pause } from '../../platform/pause.js'
import { RunsElsewhereError } from '../../platform/runs-elsewhere-error.js'
import { RUNS_ELSEWHERE, recordRunsElsewhere, runsElsewhere } from '../../storage/node-disk/index.js'
import { othersOf, tlsOf } from './other-nodes.js'

const RETRY_MS = 500
/** A rejoin counts as stuck after this long. It usually takes a few seconds. */
const STUCK_MS = 30_000
/**
 * A rejoin gives up after 30 s of reports that another process runs as this node; a dead one stays connected
 * for at most 10 s. Reports are counted, because elapsed time would include periods when this process was
 * frozen or cut off.
 */
const ELSEWHERE_REPORTS_MAX = 30_000 / RETRY_MS

type Incarnation = LeaderView['members'][number]
export type RejoinOutcome = 'rejoined' | 'removed' | 'runs elsewhere'

export interface RejoiningNode {
  readonly member: number
  /** True if the node should become a voter, because its previous incarnation was one. */
  readonly votes: boolean
  /** True if the node's own disk records that it has been in a committed configuration. */
  readonly wasMember: () => boolean
}

/**
 * Makes this running node a member again: it becomes a learner, catches up, and takes over the vote of its
 * earlier incarnation. Each step can be repeated after a crash of any node. If an operator has removed the
 * new incarnation, it stays removed.
 *
 * Resolves when nothing is left to do or `signal` is aborted. Rejects with a `RunsElsewhereError` if another
 * process keeps running as this node.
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
      if (outcome === 'runs elsewhere') {
        await recordRunsElsewhere(
          config.data,
          `Node ${config.id} ran elsewhere at ${new Date().toISOString()}.`,
        )
        return await refuseCopy(config)
      }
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

/**
 * Rejects with a `RunsElsewhereError` if a process on this data directory has found its node running
 * elsewhere.
 */
export async function refuseCopy({ id, data }: NodeConfig): Promise<void> {
  if (await runsElsewhere(data)) throw new RunsElsewhereError(id, join(data, RUNS_ELSEWHERE))
}

/** Performs a rejoin step by step. Each step is chosen from the leader's current list of members. */
export class Rejoin {
  readonly #operator: Pick<Operator, 'members' | 'change'>
  readonly #config: Pick<NodeConfig, 'id' | 'peer' | 'client'>
  readonly #member: number
  readonly #votes: boolean
  readonly #wasMember: () => boolean
  #isMember = false
  /**
   * Counts up in each step that finds another incarnation connected, and otherwise down. The rejoin waits for
   * zero, so that a copy can't take over during a short absence of the real node.
   */
  #elsewhereReports = 0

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

  /**
   * True if the rejoin needs an operator's attention. A learner is never stuck, because fetching a large
   * state can take long.
   */
  isStuckAfter(elapsedMs: number): boolean {
    return elapsedMs >= STUCK_MS && !this.#isMember && !this.#wasMember()
  }

  /** Resolves with undefined if there is more to do. */
  async step(): Promise<RejoinOutcome | undefined> {
    const { members, changing } = await this.#operator.members()
    const own = members.find(({ id }) => id === this.#member)
    if (own === undefined && (this.#isMember || this.#wasMember())) return 'removed'
    // Wait, because an uncommitted change may be undone.
    if (changing) return undefined
    this.#isMember ||= own !== undefined
    const others = members.filter(({ id }) => numberOf(id) === this.#config.id && id !== this.#member)
    const running = others.find(({ connected }) => connected)
    if (running !== undefined) return this.#onRunning(running)
    const earlier = others.find(({ id }) => id < this.#member)
    if (this.#elsewhereReports > 0) this.#elsewhereReports--
    else if (own === undefined) await this.#add()
    else if (!own.voter && (this.#votes || earlier?.voter)) await this.#promote()
    else if (earlier !== undefined) await this.#remove(earlier)
    else return 'rejoined'
    return undefined
  }

  #onRunning({ id }: Incarnation): RejoinOutcome {
    if (++this.#elsewhereReports > ELSEWHERE_REPORTS_MAX) return 'runs elsewhere'
    throw new RefusedError(
      'NOT_READY',
      `member ${memberName(id)} is running elsewhere: stop the other process of node ${this.#config.id}, or give this node a number of its own`,
    )
  }

  async #remove({ id }: Incarnation): Promise<void> {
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
