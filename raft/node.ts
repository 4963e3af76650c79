import { assert } from './assert.js'
import { CandidateRole } from './candidate.js'
import { checkConfig, type RaftConfig } from './config.js'
import { FollowerRole } from './follower.js'
import { checkState, checkTransition, type NodeView } from './invariants.js'
import type { FollowerProgress, Input, LeaderRequest, Output, Status } from './io.js'
import { LeaderRole } from './leader.js'
import type { RecoveredState } from './log.js'
import { isNodeId } from './membership.js'
import {
  type AppendEntries,
  isFromLeader,
  isResponse,
  type Message,
  type RequestVote,
  type RequestVoteResponse,
  signOfLife,
} from './message.js'
import { NodeState } from './node-state.js'
import type { Campaign, Transition } from './role.js'
import {
  type Entry,
  type LogIndex,
  type LogStart,
  NOBODY,
  type NodeId,
  TERM_MAX,
  type Term,
} from './types.js'
import { isWellFormed } from './well-formed.js'

/**
 * One message can raise the term by at most this fraction of the distance to `TERM_MAX`. See "Peers that
 * break the protocol" in README.md.
 */
const TERM_LEAP_SHARE = 1 / 2 ** 16

/**
 * One node of a Raft cluster. It takes inputs and returns effects; it has no clock and does no I/O. The same
 * inputs and the same `random` always give the same outputs. Throws an `InvariantError` if it detects a bug
 * in itself.
 */
export class RaftNode {
  readonly #state: NodeState
  #role: FollowerRole | CandidateRole | LeaderRole
  #view: NodeView

  constructor(config: RaftConfig, recovered: RecoveredState, random: () => number) {
    checkConfig(config)
    this.#state = new NodeState(config, recovered, random)
    this.#role = new FollowerRole(this.#state)
    this.#view = this.#currentView()
    checkState(this.#view)
  }

  /**
   * Handles a batch of inputs in order and returns the effects. The driver must carry out all outputs in the
   * order of the steps.
   *
   * One step can commit more entries than fit into the heap as objects. So a driver may set `listsCommitted`
   * to false, and read them with `committedEntries` instead.
   */
  step(inputs: readonly Input[], options?: { readonly listsCommitted: boolean }): Output {
    for (const input of inputs) this.#handle(input)
    this.#role.flush()
    this.#checkInvariants()
    const state = this.#state
    return state.output.take(
      state.takeWrite(),
      state.log.takeCommitted(options?.listsCommitted),
      this.status(),
    )
  }

  status(): Status {
    const { id, role, term, leader, lastIndex, commitIndex, config, configIndex } = this.#view
    return {
      id,
      role,
      term,
      leader,
      lastIndex,
      commitIndex,
      serving: this.#role.kind === 'leader' && this.#role.serving,
      config,
      configIndex,
      configCommitted: configIndex <= commitIndex,
      transferring: this.#role.kind === 'leader' && this.#role.transferring,
    }
  }

  /**
   * Returns how many ticks the driver may batch, at least 1, unless another input arrives first. Batching
   * delays no heartbeat and no election. It may delay a leader's stepping down, or the expiry of a read, by
   * this many ticks.
   */
  quietTicks(): number {
    return this.#role.quietTicks
  }

  /** The entries from `from` to `to`, both included. They must be committed and not compacted. */
  committedEntries(from: LogIndex, to: LogIndex): readonly Entry[] {
    const { log } = this.#state
    assert(from >= log.firstIndex && to <= log.commitIndex, 'only committed entries are applied', {
      from,
      to,
    })
    return log.slice(from, to)
  }

  /** The sum of `entryBytes` over the entries in (`after`, `upTo`], which must be in the log. */
  bytesBetween(after: LogIndex, upTo: LogIndex): number {
    return this.#state.log.bytesBetween(after, upTo)
  }

  /** The followers as this leader sees them; none if this node doesn't lead. */
  progress(): readonly FollowerProgress[] {
    return this.#role.kind === 'leader' ? this.#role.progress() : []
  }

  /**
   * The number of the newest round of heartbeats (§6.4); 0 if this node doesn't lead. A read begins the next
   * round.
   */
  heartbeatRound(): number {
    return this.#role.kind === 'leader' ? this.#role.heartbeatRound : 0
  }

  /**
   * Returns the followers that have responded to a round after `round` in this term. A sign of life counts as
   * a response, so slow disks make no difference.
   */
  respondersAfter(round: number): readonly NodeId[] {
    return this.#role.kind === 'leader' ? this.#role.respondersAfter(round) : []
  }

  /**
   * Returns the start that the log would have after a compaction up to `index`. A checkpoint at `index` must
   * include that start. `index` must be in the log, or be its current start.
   */
  startAt(index: LogIndex): LogStart {
    return this.#state.log.startAt(index)
  }

  /**
   * Returns the highest index to which the log can be compacted while keeping `bytesKept` of the entries up
   * to `index`. Returns the current start if the log has fewer bytes.
   */
  compactionIndex(index: LogIndex, bytesKept: number): LogIndex {
    return this.#state.log.compactionIndex(index, bytesKept)
  }

  /** Whether a peer's checkpoint that ends at `start` may replace this log, and be reported as `restored`. */
  canRestore(start: LogStart): boolean {
    return this.#role.kind !== 'leader' && start.term <= this.#state.term && this.#state.log.canRestore(start)
  }

  /** Returns the state after the last step, for the checks in `invariants.ts`. */
  view(): NodeView {
    return this.#view
  }

  #handle(input: Input): void {
    switch (input.kind) {
      case 'tick':
        this.#state.now++
        this.#transition(this.#role.tick(input.missed ?? 0))
        break
      case 'message':
        this.#receive(input.from, input.message)
        break
      case 'read_index':
        this.#role.requestReadIndex(input.id)
        break
      case 'written':
        this.#state.log.writes.written(input.write, this.#state.now)
        if (this.#role.kind === 'candidate') this.#transition(this.#role.countVotes())
        break
      case 'disconnected':
        this.#role.onDisconnected(input.peer)
        break
      case 'compact':
        this.#state.log.compact(input.index)
        break
      case 'restored':
        this.#restored(input.start)
        break
      case 'snapshot_ended':
        if (this.#role.kind === 'leader') this.#role.snapshotEnded(input.peer)
        break
      case 'propose':
      case 'reconfigure':
      case 'transfer':
        this.#request(input)
        break
    }
  }

  #request(request: LeaderRequest): void {
    const reason = this.#role.kind === 'leader' ? this.#role.handle(request) : 'not_leader'
    if (reason !== undefined) this.#state.output.reportIgnored(request, reason)
  }

  /**
   * Compares the message's term with the current term (§3.3), so that roles see only messages of the current
   * term. Vote requests and pre-votes have their own rules.
   *
   * The sender need not be a known member, because this node's log may be behind (§4.1). But a leader ignores
   * responses from nodes that it has removed, so that their terms can't depose it.
   */
  #receive(from: NodeId, message: Message): void {
    const { config, output, term } = this.#state
    if (!isNodeId(from) || from === config.id) return
    if (!isWellFormed(message)) return output.reportViolation(from, 'malformed', 'it sent an invalid message')
    if (isResponse(message) && this.#role.kind === 'leader' && !this.#role.leads(from)) return
    if (message.kind === 'request_vote') this.#voteRequested(from, message)
    else if (message.kind === 'request_vote_response' && message.preVote) this.#preVoteReceived(from, message)
    else if (message.term < term) this.#refuseStale(from, message)
    else if (isFromLeader(message) && !this.#mayLead(from, message.term)) this.#reportSecondLeader(from)
    else if (message.kind === 'append_entries' && this.#isConflict(message))
      this.#reportConflict(from, message)
    else if (message.term === term || this.#enterLaterTerm(from, message.term)) this.#dispatch(from, message)
  }

  #mayLead(peer: NodeId, term: Term): boolean {
    const { term: current, termLeader } = this.#state
    return term > current || termLeader === NOBODY || termLeader === peer
  }

  /**
   * True if the append contradicts a committed entry (§3.6.3), or what the same leader sent earlier in this
   * term.
   *
   * There is one harmless false alarm: after this node has restored a checkpoint from a later term, an
   * outdated leader may conflict with it.
   */
  #isConflict(message: AppendEntries): boolean {
    const { log, term } = this.#state
    const match = this.#role.kind === 'follower' && message.term === term ? this.#role.match : 0
    return log.conflictsWith(message, Math.max(log.commitIndex, match))
  }

  #reportSecondLeader(from: NodeId): void {
    const { output, term, termLeader } = this.#state
    output.reportViolation(
      from,
      'second_leader',
      `it claims to lead in term ${term}, but node ${termLeader} does`,
    )
  }

  #reportConflict(from: NodeId, { term, prevIndex, entries }: AppendEntries): void {
    const { output, log } = this.#state
    const range = `entries ${prevIndex} to ${prevIndex + entries.length}`
    const known = `what it sent before or what is committed here, up to entry ${log.commitIndex}`
    output.reportViolation(
      from,
      'conflict',
      `as the leader of term ${term}, it sent ${range}: they contradict ${known}`,
    )
  }

  /**
   * Enters the later term of a peer (§3.3) and returns true. If the term is implausibly far ahead, goes only
   * part of the way and returns false, so that no message can push the term to `TERM_MAX`.
   */
  #enterLaterTerm(from: NodeId, term: Term): boolean {
    const { term: before, output } = this.#state
    const latest = before + Math.ceil((TERM_MAX - before) * TERM_LEAP_SHARE)
    this.#enterTerm(Math.min(term, latest))
    if (term <= latest) return true
    output.reportViolation(from, 'term_leap', `it is in term ${term}, but this node was in term ${before}`)
    return false
  }

  #dispatch(from: NodeId, message: Exclude<Message, RequestVote>): void {
    const role = this.#role
    switch (message.kind) {
      case 'append_entries':
        this.#followerOf(from).appendEntries(from, message)
        break
      case 'commit':
        this.#followerOf(from).commit(from, message)
        break
      case 'append_entries_response':
        if (role.kind === 'leader') role.appendResponseReceived(from, message)
        break
      case 'request_vote_response':
        if (role.kind === 'candidate') this.#transition(role.voteReceived(from, message.granted))
        break
      case 'read_index':
        if (role.kind === 'leader') role.readIndexRequested(from, message)
        else this.#refuseReadIndex(from, message.id)
        break
      case 'read_index_response':
        if (role.kind === 'follower') role.readIndexReceived(message)
        break
      case 'timeout_now':
        this.#transition(this.#followerOf(from).timeoutNow(from))
        break
    }
  }

  /**
   * Returns the follower role, and enters it if necessary: a message from this term's leader proves that the
   * election is over (§3.4).
   */
  #followerOf(leader: NodeId): FollowerRole {
    this.#state.recordLeader(leader)
    if (this.#role.kind === 'follower') return this.#role
    const follower = new FollowerRole(this.#state)
    this.#become(follower)
    return follower
  }

  #voteRequested(from: NodeId, request: RequestVote): void {
    if (request.preVote) this.#respondToPreVote(from, request)
    else this.#respondToVote(from, request)
  }

  /**
   * Answers whether this node would grant its vote (§9.6). This changes no state, so the response need not
   * wait for a write.
   *
   * The answer is no while the term or vote is being written, and shortly afterwards if that write was slow,
   * so that the election in progress can finish.
   */
  #respondToPreVote(from: NodeId, { term, lastIndex, lastTerm }: RequestVote): void {
    const { log, output, term: current, hardStatePersisted } = this.#state
    const role = this.#role
    const isElecting = !hardStatePersisted || (role.kind === 'follower' && role.awaitsWinner)
    const needsElection = !role.hasLiveLeader && !isElecting
    const granted = term > current && needsElection && log.isUpToDate(lastIndex, lastTerm)
    output.send(from, {
      kind: 'request_vote_response',
      term: granted ? term : current,
      preVote: true,
      granted,
    })
  }

  /**
   * Handles RequestVote (§3.4). While a leader is alive, a candidate of a later term gets no response
   * (§4.2.3).
   */
  #respondToVote(from: NodeId, request: RequestVote): void {
    const state = this.#state
    if (request.term > state.term) {
      if (this.#role.hasLiveLeader && !request.transfer) return
      if (!this.#enterLaterTerm(from, request.term)) return
    }
    const granted = request.term === state.term && this.#mayVoteFor(from, request)
    if (granted) this.#castVote(from)
    state.output.sendAfterWrite(from, {
      kind: 'request_vote_response',
      term: state.term,
      preVote: false,
      granted,
    })
  }

  #mayVoteFor(candidate: NodeId, { lastIndex, lastTerm }: RequestVote): boolean {
    const { vote, log } = this.#state
    return (
      (vote === NOBODY || vote === candidate) &&
      !this.#role.hasLiveLeader &&
      log.isUpToDate(lastIndex, lastTerm)
    )
  }

  #castVote(candidate: NodeId): void {
    this.#state.castVote(candidate)
    if (this.#role.kind === 'follower') this.#role.voteGranted()
  }

  /** A grant only echoes the term of the request, so only a refusal can make this node enter a later term. */
  #preVoteReceived(from: NodeId, { term, granted }: RequestVoteResponse): void {
    const role = this.#role
    const isAwaited = role.kind === 'candidate' && role.isPreVote && term === this.#state.term + 1
    if (granted && isAwaited) this.#transition(role.preVoteGranted(from))
    if (!granted && term > this.#state.term) this.#enterLaterTerm(from, term)
  }

  /** Refuses a request of an earlier term. The response tells its sender the current term. */
  #refuseStale(from: NodeId, message: Message): void {
    if (message.kind === 'read_index') this.#refuseReadIndex(from, message.id)
    if (message.kind === 'append_entries') this.#refuseStaleAppend(from)
  }

  /**
   * Responds with the current term, and round 0 instead of the request's round. The sender may lead this term
   * by now, and an old round could wrongly confirm its reads.
   */
  #refuseStaleAppend(from: NodeId): void {
    const { term, output } = this.#state
    output.sendAfterWrite(from, signOfLife(term, 0))
  }

  #refuseReadIndex(from: NodeId, id: number): void {
    this.#state.output.send(from, { kind: 'read_index_response', term: this.#state.term, id, index: 0 })
  }

  #restored(start: LogStart): void {
    const { log, term } = this.#state
    assert(this.canRestore(start), 'only a newer checkpoint replaces the log', {
      start,
      term,
      commit: log.commitIndex,
    })
    const follower = this.#role.kind === 'follower' ? this.#role : new FollowerRole(this.#state)
    if (follower !== this.#role) this.#become(follower)
    log.restore(start)
    follower.onRestored()
  }

  #enterTerm(term: Term): void {
    this.#role.leave()
    this.#state.setHardState(term, NOBODY)
    this.#role = new FollowerRole(this.#state)
  }

  #transition(transition: Transition): void {
    switch (transition) {
      case 'stay':
        break
      case 'follow':
        this.#become(new FollowerRole(this.#state))
        break
      case 'pre_vote':
        this.#campaign(transition)
        break
      case 'election':
      case 'transfer':
        this.#state.setHardState(this.#state.term + 1, this.#state.config.id)
        this.#campaign(transition)
        break
      case 'lead':
        this.#become(new LeaderRole(this.#state))
        break
    }
  }

  #campaign(campaign: Campaign): void {
    const candidate = new CandidateRole(this.#state, campaign)
    this.#become(candidate)
    this.#transition(candidate.requestVotes())
  }

  #become(role: FollowerRole | CandidateRole | LeaderRole): void {
    this.#role.leave()
    this.#role = role
  }

  #checkInvariants(): void {
    const before = this.#view
    this.#view = this.#currentView()
    checkState(this.#view)
    checkTransition(before, this.#view)
  }

  #currentView(): NodeView {
    const { config, term, vote, log } = this.#state
    const { newest } = log.configurations
    return {
      id: config.id,
      role: this.#role.kind,
      term,
      vote,
      leader: this.#role.leader,
      start: log.start,
      configIndex: newest.index,
      config: newest.config,
      commitIndex: log.commitIndex,
      persistedIndex: log.writes.persistedIndex,
      lastIndex: log.lastIndex,
      lastTerm: log.lastTerm,
      entryAt: this.#entryAt,
    }
  }

  readonly #entryAt = (index: LogIndex): Entry | undefined => this.#state.log.entryAt(index)
}
