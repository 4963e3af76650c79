import { assert } from './assert.js'
import type { RaftConfig } from './config.js'
import type { Write } from './io.js'
import { Log, type RecoveredState } from './log.js'
import { isVoter, votersOf } from './membership.js'
import { OutputBuffer } from './output-buffer.js'
import { type Configuration, type HardState, NOBODY, type NodeId, TERM_MAX, type Term } from './types.js'

/**
 * A disk that finishes no write for this many election timeouts counts as frozen. By default that is 7.2 s.
 */
const FROZEN_TIMEOUTS = 12

/** The state that a node has in every role (figure 3.1). */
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
    /** Returns a number in [0, 1). */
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

  /** The configuration in force, whether committed or not. */
  get configuration(): Configuration {
    return this.log.configurations.newest.config
  }

  get configurationCommitted(): boolean {
    return this.log.configurations.newest.index <= this.log.commitIndex
  }

  /** False for learners and non-members, and once the term has reached `TERM_MAX`. */
  get canCampaign(): boolean {
    return this.#mayBeVoter && this.term < TERM_MAX
  }

  /**
   * True for a voter, and for a node that an uncommitted entry removes from the voters. Such a node still
   * campaigns, without counting its own vote (§4.2.2), because it may be the only node whose log can win.
   */
  get #mayBeVoter(): boolean {
    const { configurations, commitIndex } = this.log
    return configurations.since(commitIndex).some((config) => isVoter(config, this.config.id))
  }

  get hardStatePersisted(): boolean {
    return !this.#hardStateChanged && this.log.writes.hardStatePersisted
  }

  get logPersisted(): boolean {
    return this.log.writes.persistedIndex === this.log.lastIndex
  }

  /** The node that leads, or led, in this term, as far as this process knows. */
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
   * Ids start at a random number, so that a late response to an earlier process never matches a request of
   * this process.
   */
  nextRequestId(): number {
    return ++this.#newestRequest
  }

  get isOnlyVoter(): boolean {
    const voters = votersOf(this.configuration)
    return voters.length === 1 && voters[0] === this.config.id
  }

  electionTimeout(): number {
    return this.config.electionTicks + this.randomBelow(this.config.electionTicks)
  }

  randomBelow(limit: number): number {
    return Math.floor(this.random() * limit)
  }

  /** True if the disk has finished no write for an election timeout. It may merely be slow. */
  isDiskStalled(): boolean {
    return this.log.writes.stalledTicks(this.now) > this.config.electionTicks
  }

  /** A node with a frozen disk stops leading, and stops sending signs of life to its leader. */
  isDiskFrozen(): boolean {
    return this.log.writes.stalledTicks(this.now) > FROZEN_TIMEOUTS * this.config.electionTicks
  }

  /** Combines all changes of this step that must reach the disk into one write. */
  takeWrite(): Write | undefined {
    const { log } = this
    const hardState = this.#hardStateChanged ? this.#hardState : undefined
    this.#hardStateChanged = false
    return log.writes.issue(hardState, log.slice(log.writes.issuedIndex + 1, log.lastIndex), this.now)
  }
}
