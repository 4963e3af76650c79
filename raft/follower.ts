import { repeatInterval } from './config.js'
import {
  type AppendEntries,
  type AppendEntriesResponse,
  type Commit,
  type ReadIndexResponse,
  signOfLife,
} from './message.js'
import type { NodeState } from './node-state.js'
import { ForwardedReads } from './reads.js'
import type { RoleState, Transition } from './role.js'
import { type LogIndex, NOBODY, type NodeId, type Term } from './types.js'

/** Copies the leader's log, responds to requests, and campaigns when the leader falls silent (§3.3). */
export class FollowerRole implements RoleState {
  readonly kind = 'follower'
  readonly #node: NodeState
  readonly #reads: ForwardedReads
  #leader: NodeId = NOBODY
  /**
   * The election timer. It restarts when the leader sends a message or disconnects, and when this node grants
   * a vote.
   */
  #elapsedTicks = 0
  #timeoutTicks: number
  /** This log is known to match the current leader's log up to this index. */
  #match: LogIndex = 0
  /**
   * The responses of this step: one for all accepted appends, and one for the last refused append. They are
   * dropped when this role ends.
   */
  #accepted: AppendEntriesResponse | undefined
  #refused: AppendEntriesResponse | undefined
  #nextSignOfLifeAt = 0
  #awaitsWinnerUntil = 0

  constructor(node: NodeState) {
    this.#node = node
    this.#reads = new ForwardedReads(node.config.pendingReadsMax, node.output)
    this.#timeoutTicks = node.isOnlyVoter ? 1 : node.electionTimeout()
  }

  get leader(): NodeId {
    return this.#leader
  }

  get hasLiveLeader(): boolean {
    return this.#leader !== NOBODY && this.#elapsedTicks < this.#node.config.electionTicks
  }

  /**
   * True shortly after a slow disk has delayed this node's vote. Pre-votes are refused meanwhile, so that the
   * winner has time to announce itself.
   */
  get awaitsWinner(): boolean {
    return this.#node.now < this.#awaitsWinnerUntil
  }

  get match(): LogIndex {
    return this.#match
  }

  /**
   * The number of ticks that the driver may sleep. The last tick before the election timeout comes
   * separately, so that a stalled driver first reads any waiting heartbeat.
   */
  get quietTicks(): number {
    const untilTimeout = this.#timeoutTicks - this.#elapsedTicks
    return Math.max(1, Math.min(untilTimeout - 1, 2 * this.#node.config.heartbeatTicks))
  }

  tick(): Transition {
    const { now, config, log, hardStatePersisted, logPersisted } = this.#node
    this.#reads.expire(now - config.electionTicks)
    // The election timer pauses while this node's vote is being written, so that the candidate gets its full
    // time to win.
    if (hardStatePersisted || this.#leader !== NOBODY) this.#elapsedTicks++
    else if (log.writes.latency(now) >= repeatInterval(config))
      this.#awaitsWinnerUntil = now + repeatInterval(config)
    if (this.#elapsedTicks < this.#timeoutTicks) return 'stay'
    if (!logPersisted || !hardStatePersisted) return this.#campaignSoon()
    // A node that may not campaign forgets the silent leader, and starts another timeout.
    return this.#node.canCampaign ? 'pre_vote' : 'follow'
  }

  /** Handles TimeoutNow (§3.10), with which the leader transfers its leadership to this node. */
  timeoutNow(leader: NodeId): Transition {
    this.#heardFrom(leader)
    return this.#node.canCampaign && !this.#node.isDiskStalled() ? 'transfer' : 'stay'
  }

  /**
   * Called after a peer's checkpoint has replaced the log. The checkpoint is committed, so it counts as
   * matching the leader's log. A leader that lacks part of it is outdated, and can commit nothing.
   */
  onRestored(): void {
    this.#match = this.#node.log.lastIndex
    this.#refused = undefined
    if (this.#leader !== NOBODY) this.#accept(0)
  }

  /** Handles AppendEntries (§3.5). */
  appendEntries(leader: NodeId, request: AppendEntries): void {
    this.#heardFrom(leader)
    const { log } = this.#node
    const { prevIndex, prevTerm, entries, round } = request
    // The leader has all entries that are committed here (§3.6.3), so only the entries after them are
    // compared.
    if (prevIndex > log.commitIndex && log.termAt(prevIndex) !== prevTerm) {
      this.#refuse(request)
      return
    }
    log.merge(entries)
    this.#match = Math.max(this.#match, log.commitIndex, prevIndex + entries.length)
    log.commitTo(Math.min(request.commit, this.#match))
    this.#accept(round)
  }

  commit(leader: NodeId, { commit }: Commit): void {
    this.#heardFrom(leader)
    this.#node.log.commitTo(Math.min(commit, this.#match))
  }

  requestReadIndex(id: number): void {
    if (this.#leader === NOBODY) this.#node.output.resolveRead(id, undefined)
    else this.#reads.add(id)
  }

  readIndexReceived({ id, index }: ReadIndexResponse): void {
    this.#reads.resolve(id, index === 0 ? undefined : index)
  }

  /** Restarts the election timer, so that the candidate has time to win (§3.4). */
  voteGranted(): void {
    this.#elapsedTicks = 0
  }

  /**
   * Campaigns early if the peer is the leader, whose process has probably died. If the leader is alive, the
   * pre-vote does no harm.
   */
  onDisconnected(peer: NodeId): void {
    if (peer !== this.#leader) return
    this.#leader = NOBODY
    this.#accepted = undefined
    this.#refused = undefined
    this.#reads.refuseAll()
    this.#elapsedTicks = 0
    this.#campaignSoon()
  }

  flush(): void {
    if (this.#reads.hasBatch) this.#forwardReads()
    const response = this.#accepted ?? this.#refused
    if (response !== undefined) this.#showLife(response.round)
    if (this.#accepted !== undefined) this.#node.output.sendAfterWrite(this.#leader, this.#accepted)
    if (this.#refused !== undefined) this.#node.output.sendAfterWrite(this.#leader, this.#refused)
    this.#accepted = undefined
    this.#refused = undefined
  }

  leave(): void {
    this.#reads.refuseAll()
  }

  /**
   * Schedules a pre-vote after a random delay, so that followers that lose their leader together do not
   * campaign together.
   */
  #campaignSoon(): Transition {
    this.#timeoutTicks = this.#elapsedTicks + 1 + this.#node.randomBelow(this.#node.config.disconnectTicks)
    return 'stay'
  }

  /**
   * Tells the leader that this node is alive while its responses wait for a slow disk. This may confirm reads
   * without a write: the term on disk is never later than the term in memory, so this node has not voted for
   * a later leader.
   */
  #showLife(round: number): void {
    const { now, config, log, output, term } = this.#node
    const isDue = log.writes.latency(now) >= repeatInterval(config) && now >= this.#nextSignOfLifeAt
    if (!isDue || this.#node.isDiskFrozen()) return
    this.#nextSignOfLifeAt = now + repeatInterval(config)
    output.send(this.#leader, signOfLife(term, round))
  }

  #heardFrom(leader: NodeId): void {
    if (this.#leader !== leader || !this.hasLiveLeader) {
      this.#node.recordLeader(leader)
      this.#leader = leader
      this.#timeoutTicks = this.#node.electionTimeout()
    }
    this.#elapsedTicks = 0
  }

  #refuse({ prevIndex, prevTerm, round }: AppendEntries): void {
    const { log } = this.#node
    // The hint is never below the commit index: the leader has all committed entries, and this log may have
    // compacted them.
    const index = Math.max(log.commitIndex, log.lastWithTermAtMost(prevIndex, prevTerm))
    this.#refused = this.#response(false, prevIndex, { index, term: log.termAt(index)! }, round)
  }

  #accept(round: number): void {
    const newest = Math.max(round, this.#accepted?.round ?? 0)
    this.#accepted = this.#response(true, this.#match, { index: 0, term: 0 }, newest)
  }

  #response(
    accepted: boolean,
    index: LogIndex,
    hint: { readonly index: LogIndex; readonly term: Term },
    round: number,
  ): AppendEntriesResponse {
    return {
      kind: 'append_entries_response',
      term: this.#node.term,
      accepted,
      index,
      hintIndex: hint.index,
      hintTerm: hint.term,
      round,
    }
  }

  #forwardReads(): void {
    const { term, now, output } = this.#node
    const id = this.#node.nextRequestId()
    output.send(this.#leader, { kind: 'read_index', term, id })
    this.#reads.sent(id, now)
  }
}
