import type { FollowerProgress, IgnoredReason, LeaderRequest } from './io.js'
import { enterJoint, isJoint, isValidConfiguration, isVoter, leaveJoint, membersOf } from './membership.js'
import type { AppendEntriesResponse, ReadIndexRequest } from './message.js'
import type { NodeState } from './node-state.js'
import type { Progress } from './progress.js'
import { type PendingRead, ReadRounds } from './reads.js'
import { Replication } from './replication.js'
import type { RoleState, Transition } from './role.js'
import type { Configuration, LogIndex, NodeId } from './types.js'

const NO_OP = new Uint8Array(0)
/**
 * A leader hands over once its disk has stalled for this many times as long as the slowest commit during the
 * stall.
 */
const OUTPACED_FACTOR = 4
/** With slow disks, a transfer may take this many times as long as it waited for the log to be committed. */
const TRANSFEREE_FACTOR = 3

type ReconfigureRequest = Extract<LeaderRequest, { kind: 'reconfigure' }>
type TransferRequest = Extract<LeaderRequest, { kind: 'transfer' }>

interface Transfer {
  readonly request: TransferRequest
  /** The tick at which the transfer began. */
  readonly since: number
  /** How long the transfer has waited for the whole log to be committed. */
  commitTicks: number
  timeoutNowSent: boolean
}

/**
 * Appends entries, replicates and commits them (§3.5, §3.6), changes the members (§4) and confirms reads
 * (§6.4).
 */
export class LeaderRole implements RoleState {
  readonly kind = 'leader'
  /** Always true, because a leader steps down when a majority stops responding (§4.2.3). */
  readonly hasLiveLeader = true
  readonly #node: NodeState
  readonly #replication: Replication
  readonly #reads: ReadRounds
  readonly #noOpIndex: LogIndex
  #ticksSinceHeartbeat = 0
  /** If true, each follower gets an append at the end of this step, even an empty one. */
  #heartbeatDue = false
  #transfer: Transfer | undefined
  /**
   * The first tick at which a transfer may begin. After a failed transfer, the next must wait for a tick, so
   * that the driver's waiting proposals go first.
   */
  #nextTransferAt = 0
  /** The index of the newest configuration whose commit has been handled. */
  #completedConfigIndex: LogIndex = 0
  /** The longest time that an entry has waited for its commit since the current disk write began. */
  #slowestCommitTicks = 0

  constructor(node: NodeState) {
    this.#node = node
    this.#reads = new ReadRounds(node.config.pendingReadsMax)
    this.#noOpIndex = node.log.lastIndex + 1
    this.#replication = new Replication(node)
    this.#replication.addFollowers(membersOf(node.configuration))
    node.recordLeader(node.config.id)
    const areMembersLogged = node.log.configurations.newest.index > 0
    if (node.config.logsFirstMembers && !areMembersLogged)
      this.#appendConfiguration(node.configuration, NO_OP)
    else this.#append(NO_OP)
  }

  get leader(): NodeId {
    return this.#node.config.id
  }

  /**
   * True once this leader's no-op is committed. Only then does it know which entries are committed (§6.4).
   */
  get serving(): boolean {
    return this.#node.log.commitIndex >= this.#noOpIndex
  }

  get transferring(): boolean {
    return this.#transfer !== undefined
  }

  progress(): FollowerProgress[] {
    return [...this.#replication.followers].map(([id, { match, inSnapshot }]) => ({
      id,
      match,
      inSnapshot,
    }))
  }

  get heartbeatRound(): number {
    return this.#reads.newest
  }

  respondersAfter(round: number): NodeId[] {
    return [...this.#replication.followers].filter(([, progress]) => progress.round > round).map(([id]) => id)
  }

  leads(peer: NodeId): boolean {
    return this.#replication.followers.has(peer)
  }

  get quietTicks(): number {
    const isWaiting = this.transferring || this.#isRemoved || this.#nextTransferAt > this.#node.now
    return isWaiting ? 1 : this.#node.config.heartbeatTicks - this.#ticksSinceHeartbeat
  }

  tick(missed: number): Transition {
    const { config } = this.#node
    if (this.#node.isDiskFrozen() || !this.#hasActiveQuorum()) return 'follow'
    if (this.#isRemoved || this.#isOutpaced()) return this.#stepDown()
    if (this.#transfer !== undefined) this.#limitTransfer(this.#transfer)
    this.#ticksSinceHeartbeat += 1 + missed
    if (this.#ticksSinceHeartbeat >= config.heartbeatTicks) {
      this.#ticksSinceHeartbeat = 0
      this.#heartbeatDue = true
    }
    return 'stay'
  }

  /** Carries out the request, or returns why it is ignored. */
  handle(request: LeaderRequest): IgnoredReason | undefined {
    if (this.transferring) return 'transferring'
    switch (request.kind) {
      case 'propose':
        return this.#append(request.payload)
      case 'reconfigure':
        return this.#reconfigure(request)
      case 'transfer':
        return this.#beginTransfer(request)
    }
  }

  #append(payload: Uint8Array): undefined {
    const { log, term } = this.#node
    log.append({ index: log.lastIndex + 1, term, payload })
  }

  /**
   * One change at a time, and none before an entry of this term is committed. Otherwise two leaders could
   * each have a majority that shares no node with the other's (§4.1, and Ongaro's correction of 2015).
   */
  #reconfigure({ target, payload }: ReconfigureRequest): IgnoredReason | undefined {
    const { configuration, configurationCommitted } = this.#node
    if (!this.serving) return 'not_serving'
    if (!configurationCommitted || isJoint(configuration)) return 'change_in_progress'
    if (!isValidConfiguration({ ...target, outgoing: [] })) return 'invalid'
    this.#appendConfiguration(enterJoint(configuration, target), payload)
    return undefined
  }

  #beginTransfer(request: TransferRequest): IgnoredReason | undefined {
    const { configuration, config, now } = this.#node
    if (request.to === config.id || !configuration.voters.includes(request.to)) return 'invalid'
    if (now < this.#nextTransferAt) return 'too_soon'
    this.#transfer = { request, since: now, commitTicks: 0, timeoutNowSent: false }
    return undefined
  }

  appendResponseReceived(from: NodeId, response: AppendEntriesResponse): void {
    const { log, now, output } = this.#node
    const progress = this.#replication.followers.get(from)
    if (progress === undefined) return
    const { accepted, index, round } = response
    if (index > log.lastIndex || round > this.#reads.newest) {
      const claim = `it responds to entry ${index} and round ${round}`
      const sent = `this leader has sent up to entry ${log.lastIndex} and round ${this.#reads.newest}`
      output.reportViolation(from, 'unsolicited', `${claim}, but ${sent}`)
      return
    }
    progress.lastResponseAt = now
    progress.round = Math.max(progress.round, round)
    if (accepted) progress.onAccepted(index)
    else if (index > 0)
      progress.onRefused(index, log.lastWithTermAtMost(response.hintIndex, response.hintTerm))
  }

  requestReadIndex(id: number): void {
    this.#addRead({ from: this.#node.config.id, id })
  }

  readIndexRequested(from: NodeId, { id }: ReadIndexRequest): void {
    this.#addRead({ from, id })
  }

  onDisconnected(peer: NodeId): void {
    this.#replication.followers.get(peer)?.onDisconnected()
    if (this.#transfer?.request.to === peer) this.#giveUpTransfer(this.#transfer)
  }

  snapshotEnded(peer: NodeId): void {
    this.#replication.followers.get(peer)?.snapshotEnded()
  }

  flush(): void {
    this.#advanceCommit()
    this.#continueReconfiguration()
    if (!this.#reads.isEmpty) this.#continueReads()
    this.#replication.sendUpdates(this.#heartbeatDue, this.#reads.newest, this.#noOpIndex)
    this.#heartbeatDue = false
    if (this.#transfer?.timeoutNowSent === false) this.#continueTransfer(this.#transfer)
    if (this.#nextTransferAt === Number.POSITIVE_INFINITY) this.#nextTransferAt = this.#node.now + 1
  }

  leave(): void {
    for (const read of this.#reads.takeAll()) this.#resolveRead(read, undefined)
  }

  /** Check-quorum (§6.2): true if a majority has responded within an election timeout. */
  #hasActiveQuorum(): boolean {
    const { now, config } = this.#node
    return this.#replication.quorumValue(now, lastResponseOf) > now - config.electionTicks
  }

  /**
   * True if this node's disk stalls while the followers commit quickly without it. Must be called at every
   * tick.
   */
  #isOutpaced(): boolean {
    const { log, now } = this.#node
    const stalledTicks = log.writes.stalledTicks(now)
    const slowestBefore = stalledTicks > 1 ? this.#slowestCommitTicks : 0
    this.#slowestCommitTicks = Math.max(slowestBefore, log.writes.latencyAfter(log.commitIndex, now))
    return this.#node.isDiskStalled() && stalledTicks > OUTPACED_FACTOR * this.#slowestCommitTicks
  }

  /** Only entries of the leader's own term are committed by counting replicas (§3.6.2, figure 3.7). */
  #advanceCommit(): void {
    const { log, term } = this.#node
    if (log.commitIndex === log.lastIndex) return
    const index = this.#replication.quorumValue(log.writes.persistedIndex, matchOf)
    if (index > log.commitIndex && log.termAt(index) === term) log.commitTo(index)
  }

  /**
   * Appends the final configuration once the joint one is committed (§4.3). Drops the removed followers once
   * the final configuration is committed.
   */
  #continueReconfiguration(): void {
    const { log } = this.#node
    const { index, config: configuration } = log.configurations.newest
    if (index === this.#completedConfigIndex || index > log.commitIndex || !this.serving) return
    this.#completedConfigIndex = index
    if (isJoint(configuration))
      this.#appendConfiguration(leaveJoint(configuration), log.entryAt(index)?.payload ?? NO_OP)
    else this.#replication.removeFollowersExcept(membersOf(configuration), this.#reads.newest)
  }

  #appendConfiguration(config: Configuration, payload: Uint8Array): void {
    const { log, term } = this.#node
    this.#replication.addFollowers(membersOf(config))
    log.append({ index: log.lastIndex + 1, term, payload, config })
  }

  /** True once the change that removes this node from the voters is committed (§4.2.2). */
  get #isRemoved(): boolean {
    const { configuration, config } = this.#node
    return !isVoter(configuration, config.id) && this.#node.configurationCommitted
  }

  /**
   * Steps down, and asks the voter with the longest log to take over, so that the cluster need not wait for
   * an election timeout.
   */
  #stepDown(): Transition {
    let transferee: NodeId | undefined
    let longest = -1
    for (const id of this.#node.configuration.voters) {
      const match = this.#replication.followers.get(id)?.match ?? -1
      if (match > longest) [transferee, longest] = [id, match]
    }
    if (transferee !== undefined) this.#sendTimeoutNow(transferee)
    return 'follow'
  }

  /** Sends TimeoutNow once the transferee has the whole log. */
  #continueTransfer(transfer: Transfer): void {
    const { to } = transfer.request
    if (this.#replication.followers.get(to)!.match < this.#node.log.lastIndex) return
    transfer.timeoutNowSent = true
    this.#sendTimeoutNow(to)
  }

  /** Gives up a transfer after an election timeout, or later if the disks of a majority are slow. */
  #limitTransfer(transfer: Transfer): void {
    const { log, now, config } = this.#node
    if (log.commitIndex < log.lastIndex) transfer.commitTicks++
    const ticksMax = Math.max(config.electionTicks, TRANSFEREE_FACTOR * transfer.commitTicks)
    if (now - transfer.since >= ticksMax) this.#giveUpTransfer(transfer)
  }

  #giveUpTransfer({ request }: Transfer): void {
    this.#transfer = undefined
    this.#nextTransferAt = Number.POSITIVE_INFINITY
    this.#node.output.reportIgnored(request, 'transfer_failed')
  }

  #sendTimeoutNow(transferee: NodeId): void {
    this.#node.output.send(transferee, { kind: 'timeout_now', term: this.#node.term })
  }

  #addRead(read: PendingRead): void {
    if (!this.serving || !this.#reads.add(read)) this.#resolveRead(read, undefined)
  }

  #continueReads(): void {
    this.#confirmReads()
    if (!this.#reads.begin(this.#node.log.commitIndex)) return
    this.#heartbeatDue = true
    // A sole voter can confirm the new round at once.
    this.#confirmReads()
  }

  #confirmReads(): void {
    const round = this.#reads.takeConfirmed(this.#replication.quorumValue(this.#reads.newest, roundOf))
    for (const read of round?.reads ?? []) this.#resolveRead(read, round?.index)
  }

  #resolveRead({ from, id }: PendingRead, index: LogIndex | undefined): void {
    const { config, term, output } = this.#node
    if (from === config.id) output.resolveRead(id, index)
    else output.send(from, { kind: 'read_index_response', term, id, index: index ?? 0 })
  }
}

function matchOf(progress: Progress): LogIndex {
  return progress.match
}

function roundOf(progress: Progress): number {
  return progress.round
}

function lastResponseOf(progress: Progress): number {
  return progress.lastResponseAt
}
