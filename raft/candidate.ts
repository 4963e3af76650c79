import { quorumValue, votersOf } from './membership.js'
import type { RequestVote } from './message.js'
import type { NodeState } from './node-state.js'
import type { Campaign, RoleState, Transition } from './role.js'
import { NOBODY, type NodeId } from './types.js'

/**
 * After a split vote, candidates retry within this share of an election timeout, since there is no leader meanwhile. On
 * fast disks that is several times what an election takes. Five voters with writes of 50 ms and more split their votes
 * more often.
 */
const RETRY_SHARE = 1 / 4

/**
 * Requests votes (§3.4), first as a pre-vote (§9.6): that asks whether a majority *would* vote for this node, without
 * entering the next term, so that a node that can't win doesn't disturb the others.
 */
export class CandidateRole implements RoleState {
  readonly kind = 'candidate'
  readonly leader = NOBODY
  readonly hasLiveLeader = false
  readonly #node: NodeState
  readonly #campaign: Campaign
  readonly #granted = new Set<NodeId>()
  readonly #refused = new Set<NodeId>()
  #timeoutTicks: number
  #ticksSinceRequest = 0

  constructor(node: NodeState, campaign: Campaign) {
    this.#node = node
    this.#campaign = campaign
    this.#timeoutTicks = node.electionTimeout()
  }

  get isPreVote(): boolean {
    return this.#campaign === 'pre_vote'
  }

  /**
   * Requests the votes of all who have not responded. A pre-vote starts over each time, because its grants grow old: a
   * peer may find or lose its leader at any moment.
   */
  requestVotes(): Transition {
    const { config, configuration } = this.#node
    this.#ticksSinceRequest = 0
    if (this.isPreVote) this.#granted.clear()
    for (const voter of votersOf(configuration)) {
      if (voter !== config.id && !this.#granted.has(voter) && !this.#refused.has(voter))
        this.#requestVote(voter)
    }
    return this.countVotes()
  }

  /** A pre-vote ignores refusals: it asks again anyway. */
  voteReceived(voter: NodeId, granted: boolean): Transition {
    if (granted) this.#granted.add(voter)
    else if (!this.isPreVote) this.#voteRefused(voter)
    return this.countVotes()
  }

  /**
   * The own vote counts once it is on disk. Before that, a restarted node could give it to another candidate (§3.8).
   */
  countVotes(): Transition {
    const { config, configuration } = this.#node
    const ownCounts = this.isPreVote || this.#node.hardStatePersisted
    const hasVoted = (id: NodeId) => (id === config.id ? ownCounts : this.#granted.has(id))
    if (quorumValue(configuration, (id) => (hasVoted(id) ? 1 : 0)) === 0) return 'stay'
    return this.isPreVote ? 'election' : 'lead'
  }

  get quietTicks(): number {
    return 1
  }

  tick(): Transition {
    if (this.#node.isDiskStalled()) return 'follow'
    if (!this.isPreVote && --this.#timeoutTicks <= 0) return this.#node.canCampaign ? 'pre_vote' : 'follow'
    return ++this.#ticksSinceRequest < this.#node.config.heartbeatTicks ? 'stay' : this.requestVotes()
  }

  requestReadIndex(id: number): void {
    this.#node.output.resolveRead(id, undefined)
  }

  onDisconnected(): void {}

  flush(): void {}

  leave(): void {}

  /** A refusal means that there is a rival. The vote may be split, which should not cost a whole election timeout. */
  #voteRefused(voter: NodeId): void {
    if (this.#refused.size === 0) {
      const { electionTicks } = this.#node.config
      const retryTicks = 1 + this.#node.randomBelow(Math.ceil(electionTicks * RETRY_SHARE))
      this.#timeoutTicks = Math.min(this.#timeoutTicks, retryTicks)
    }
    this.#refused.add(voter)
  }

  #requestVote(peer: NodeId): void {
    const { term, log, output } = this.#node
    const { lastIndex, lastTerm } = log
    const request: RequestVote = {
      kind: 'request_vote',
      term: this.isPreVote ? term + 1 : term,
      preVote: this.isPreVote,
      transfer: this.#campaign === 'transfer',
      lastIndex,
      lastTerm,
    }
    if (this.isPreVote) output.send(peer, request)
    else output.sendAfterWrite(peer, request)
  }
}
