import { assert } from './assert.js'
import type { RaftConfig } from './config.js'
import type { Write } from './io.js'
import { Log, type RecoveredState } from './log.js'
import { isVoter, votersOf } from './membership.js'
import { OutputBuffer } from './output-buffer.js'
import { type Configuration, type HardState, NOBODY, type NodeId, TERM_MAX, type Term } from './types.js'

/** A disk that finishes nothing for this many election timeouts is frozen. By default, that leaves room for two syncs of 3 s. */
const FROZEN_TIMEOUTS = 12

/**
 * The state of a node in every role (figure 3.1): term, vote and log, the count of ticks, and the output of this step.
 */
export class NodeState {
  readonly log: Log
  readonly output = new OutputBuffer()
  /** Ticks since this process began. */
  now = 0
  #hardState: HardState
  #hardStateChanged = false
  #newestRequest: number
  #termLeader: NodeId = NOBODY

  constructor(
    readonly config: RaftConfig,
    recovered: RecoveredState,
    /** In [0, 1). */
    readonly random: () => number,
  ) {
    this.log = new Log(recovered)
    this.#hardState = recovered.hardState
    this.#newestRequest = this.randomBelow(2 ** 48)
  }

  get term(): Term {
    return this.#hardState.term
  }

  get vote(): NodeId {
    return this.#hardState.vote
  }

  /** In force, committed or not. */
  get configuration(): Configuration {
    return this.log.configurations.newest.config
  }

  get configurationCommitted(): boolean {
    return this.log.configurations.newest.index <= this.log.commitIndex
  }

  /** Learners and non-members don't campaign, and nobody does in the last term. */
  get canCampaign(): boolean {
    return this.#mayBeVoter && this.term < TERM_MAX
  }

  /**
   * Also true for a node that loses its vote by an entry that may not be committed. It still campaigns, without
   * counting its own vote (§4.2.2): it may be the only node whose log is good enough to win.
   */
  get #mayBeVoter(): boolean {
    const { configurations, commitIndex } = this.log
    return configurations.since(commitIndex).some((config) => isVoter(config, this.config.id))
  }

  /** Whether the current term and vote would survive a crash. */
  get hardStatePersisted(): boolean {
    return !this.#hardStateChanged && this.log.writes.hardStatePersisted
  }

  /** Whether every entry of the log would survive a crash. */
  get logPersisted(): boolean {
    return this.log.writes.persistedIndex === this.log.lastIndex
  }

  /** The node that leads, or led, in this term, as far as this process knows. No other node may. */
  get termLeader(): NodeId {
    return this.#termLeader
  }

  recordLeader(leader: NodeId): void {
    const figures = { term: this.term, leaders: [this.#termLeader, leader] }
    assert(this.#termLeader === NOBODY || this.#termLeader === leader, 'one leader per term', figures)
    this.#termLeader = leader
  }

  setHardState(term: Term, vote: NodeId): void {
    if (term !== this.term) this.#termLeader = NOBODY
    this.#hardState = { term, vote }
    this.#hardStateChanged = true
  }

  castVote(candidate: NodeId): void {
    if (this.vote === NOBODY) this.setHardState(this.term, candidate)
  }

  /**
   * An id for a request to a peer. The first one is random, because a response may outlive this process and must not
   * match a request of the next one.
   */
  nextRequestId(): number {
    return ++this.#newestRequest
  }

  /** There can be no other leader to wait for. */
  get isOnlyVoter(): boolean {
    const voters = votersOf(this.configuration)
    return voters.length === 1 && voters[0] === this.config.id
  }

  /** A randomized election timeout (§3.4), in ticks. */
  electionTimeout(): number {
    return this.config.electionTicks + this.randomBelow(this.config.electionTicks)
  }

  /** An integer in [0, limit). */
  randomBelow(limit: number): number {
    return Math.floor(this.random() * limit)
  }

  /** The disk has finished nothing for an election timeout. It may only be slow, and so may all others. */
  isDiskStalled(): boolean {
    return this.log.writes.stalledTicks(this.now) > this.config.electionTicks
  }

  /** A node with such a disk neither leads nor keeps a leader in office. */
  isDiskFrozen(): boolean {
    return this.log.writes.stalledTicks(this.now) > FROZEN_TIMEOUTS * this.config.electionTicks
  }

  /** Everything in this step that must reach the disk, as one write. */
  takeWrite(): Write | undefined {
    const { log } = this
    const hardState = this.#hardStateChanged ? this.#hardState : undefined
    this.#hardStateChanged = false
    return log.writes.issue(hardState, log.slice(log.writes.issuedIndex + 1, log.lastIndex), this.now)
  }
}
