import { repeatInterval } from './config.js'
import { quorumValue, votersOf } from './membership.js'
import type { RequestVote } from './message.js'
import type { NodeState } from './node-state.js'
import type { Campaign, RoleState, Transition } from './role.js'
import { NOBODY, type NodeId } from './types.js'

/** After a split vote, candidates retry within this fraction of an election timeout. */
const RETRY_SHARE = 1 / 4

/**
 * Requests votes (§3.4), first in a pre-vote (§9.6). A pre-vote asks whether a majority *would* vote for this
 * node, without entering the next term, so that a node that can't win doesn't disturb the cluster.
 *
 * When an election times out, a new pre-vote begins. Late votes for the election still count until that
 * pre-vote succeeds, so the timeout need not allow for slow disks.
 */
export class CandidateRole implements RoleState {
  readonly kind = 'candidate'
  readonly leader = NOBODY
  readonly hasLiveLeader = false
  readonly #node: NodeState
  readonly #campaign: Campaign
  readonly #granted = new Set<NodeId>()
  readonly #refused = new Set<NodeId>()
  readonly #preVotes = new Set<NodeId>()
  #isPreVote: boolean
  #timeoutTicks: number
  #ticksSinceRequest = 0

  constructor(node: NodeState, campaign: Campaign) {
    this.#node = node
    this.#campaign = campaign
    this.#isPreVote = campaign === 'pre_vote'
    this.#timeoutTicks = node.electionTimeout()
  }

  get isPreVote(): boolean {
    return this.#isPreVote
  }

  /**
   * Requests the vote of each voter that has not responded. A pre-vote starts over each time, because its
   * grants go stale: a peer may find or lose its leader at any moment.
   */
  requestVotes(): Transition {
    const { config, configuration } = this.#node
    this.#ticksSinceRequest = 0
    this.#preVotes.clear()
    for (const voter of votersOf(configuration)) {
      const hasResponded = !this.isPreVote && (this.#granted.has(voter) || this.#refused.has(voter))
      if (voter !== config.id && !hasResponded) this.#requestVote(voter)
    }
    return this.countVotes()
  }

  preVoteGranted(voter: NodeId): Transition {
    this.#preVotes.add(voter)
    return this.countVotes()
  }

  /**
   * Counts a vote, unless this candidate has only asked for pre-votes. The vote is then from an earlier
   * election, which this node may already have won.
   */
  voteReceived(voter: NodeId, granted: boolean): Transition {
    if (this.#campaign === 'pre_vote') return 'stay'
    if (granted) this.#granted.add(voter)
    else this.#voteRefused(voter)
    return this.countVotes()
  }

  /**
   * No vote counts until this node's own vote is on disk. Otherwise, after a restart, it could vote for
   * another candidate (§3.8), or win the same term again.
   */
  countVotes(): Transition {
    if (!this.#node.hardStatePersisted) return 'stay'
    if (this.#campaign !== 'pre_vote' && this.#isMajority(this.#granted)) return 'lead'
    return this.isPreVote && this.#isMajority(this.#preVotes) ? 'election' : 'stay'
  }

  get quietTicks(): number {
    return 1
  }

  tick(): Transition {
    if (!this.isPreVote && --this.#timeoutTicks <= 0) {
      this.#isPreVote = true
      return this.#node.canCampaign ? this.requestVotes() : 'follow'
    }
    return ++this.#ticksSinceRequest < repeatInterval(this.#node.config) ? 'stay' : this.requestVotes()
  }

  requestReadIndex(id: number): void {
    this.#node.output.resolveRead(id, undefined)
  }

  onDisconnected(): void {}

  flush(): void {}

  leave(): void {}

  #isMajority(peers: ReadonlySet<NodeId>): boolean {
    const { config, configuration } = this.#node
    return quorumValue(configuration, (id) => (id === config.id || peers.has(id) ? 1 : 0)) === 1
  }

  /**
   * Shortens the timeout. A refusal means that there is a rival, and a split vote should not cost a whole
   * election timeout.
   */
  #voteRefused(voter: NodeId): void {
    if (this.#refused.size === 0) {
      const { electionTicks } = this.#node.config
      const retryTicks = 1 + this.#node.randomBelow(Math.ceil(electionTicks * RETRY_SHARE))
      this.#timeoutTicks = Math.min(this.#timeoutTicks, retryTicks)
    }
    this.#refused.add(voter)
  }

  /**
   * Sends the request without waiting for this node's own vote to reach the disk. Only the log that the
   * request describes must be on disk. See "Messages that wait for the disk" in README.md.
   */
  #requestVote(peer: NodeId): void {
    const { term, log, output } = this.#node
    const { lastIndex, lastTerm } = log
    const request: RequestVote = {
      kind: 'request_vote',
      term: this.isPreVote ? term + 1 : term,
      preVote: this.isPreVote,
      transfer: !this.isPreVote && this.#campaign === 'transfer',
      lastIndex,
      lastTerm,
    }
    if (this.isPreVote || this.#node.logPersisted) output.send(peer, request)
    else output.sendAfterWrite(peer, request)
  }
}
