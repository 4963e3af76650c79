import { type LogIndex, type NodeId, quorumValue } from '../../../raft/index.js'
import type { Clock, Timer } from '../../platform/clock.js'
import type { Logger } from '../../platform/log/logger.js'
import type { FitnessItem, PreferenceItem, Transport } from '../../replica/ports/transport.js'
import type { Replica } from '../../replica/replica.js'
import type { DiskSpeed } from './disk-speed.js'

export interface LeaderPreference {
  /** The priority of this node. Without one, the node hands over leadership only when it must. */
  readonly priority: number | undefined
  /** The length of a round. The node reports and decides once per round. */
  readonly roundMs: number
}

export interface PreferredLeaderParts {
  /** If undefined, the node sends no reports and keeps its leadership. */
  readonly preference: LeaderPreference | undefined
  readonly replica: Pick<Replica, 'status' | 'progress' | 'transferTo' | 'slowWriteMs'>
  readonly transport: Pick<Transport, 'send' | 'connected'>
  readonly diskSpeed: DiskSpeed
  readonly clock: Clock
  readonly logger: Pick<Logger, 'info'>
  readonly isHealthy: () => boolean
  readonly isChangingMembers: () => boolean
}

/**
 * With the default timing, a peer's probation lasts 6 s and doubles up to 51 minutes. Its attempts to lead
 * are remembered for two hours.
 */
const PROBATION_ROUNDS = 10
const DOUBLINGS_MAX = 9
const MEMORY_ROUNDS = 12_000
const REPORT_ROUNDS = 2

interface HealthyPeer {
  readonly priority: number
  readonly reportedIn: number
  /**
   * The number of consecutive rounds in which the peer has kept up with this leader and been as fit to lead.
   */
  goodRounds: number
}

/**
 * Moves leadership to the healthy voter with the highest priority, if its disk and connections are no worse
 * than the leader's. Each node reports its own priority, so all nodes agree on the order. A peer must first
 * stay healthy for a probation period, which doubles with each of its recent attempts ("chances") to lead.
 */
export class PreferredLeader {
  readonly #parts: PreferredLeaderParts
  readonly #healthy = new Map<NodeId, HealthyPeer>()
  readonly #fitness = new Map<NodeId, FitnessItem>()
  readonly #chances = new Map<NodeId, { count: number; readonly lastIn: number }>()
  #timer: Timer | undefined
  #round = 0
  #committedBefore: LogIndex = 0
  #lastIndexBefore: LogIndex = 0
  /** The last round in which an entry from the round before was still uncommitted, a sign of slow disks. */
  #slowCommitIn = Number.NEGATIVE_INFINITY
  #lastLeader: NodeId = 0
  /** The target of this node's last transfer, which `#chances` has already counted. */
  #transferee: NodeId = 0
  /** The term whose leader an operator has chosen. */
  #chosenTerm = 0

  constructor(parts: PreferredLeaderParts) {
    this.#parts = parts
  }

  start(): void {
    const { preference, clock } = this.#parts
    if (preference === undefined) return
    this.#timer = clock.after(preference.roundMs, () => {
      this.start()
      this.#parts.diskSpeed.endRound(this.#mayHandOver(preference))
      this.#reportFitness()
      this.#report(this.#canLead())
      this.#observe()
      if (preference.priority !== undefined) this.#decide(preference.priority)
    })
  }

  stop(): void {
    this.#timer?.cancel()
    this.#report(false)
  }

  onReceived(from: NodeId, item: PreferenceItem): void {
    if (item.kind === 'chosen') this.#chosenTerm = Math.max(this.#chosenTerm, item.term)
    else if (item.kind === 'fitness') this.#fitness.set(from, item)
    else if (item.canLead) {
      const goodRounds = this.#healthy.get(from)?.goodRounds ?? 0
      this.#healthy.set(from, { priority: item.priority, reportedIn: this.#round, goodRounds })
    } else this.#healthy.delete(from)
  }

  onDisconnected(peer: NodeId): void {
    this.#healthy.delete(peer)
    this.#fitness.delete(peer)
  }

  onStatus(): void {
    const { preference, replica } = this.#parts
    const { id, leader } = replica.status
    if (preference?.priority === undefined || leader === 0 || leader === this.#lastLeader) return
    // A leader that made way for a higher priority has not failed, so its probation is not doubled.
    const ofLast = this.#chances.get(this.#lastLeader)
    const lastPriority = this.#healthy.get(this.#lastLeader)?.priority ?? Number.POSITIVE_INFINITY
    const priority = leader === id ? preference.priority : (this.#healthy.get(leader)?.priority ?? 0)
    if (ofLast !== undefined && lastPriority < priority) ofLast.count--
    if (leader !== this.#transferee) this.#countChance(leader)
    this.#lastLeader = leader
    this.#transferee = 0
  }

  /** Keeps the present leader until the next election, because an operator has chosen it. */
  keepLeader(): void {
    const { preference, replica, transport } = this.#parts
    const { id, leader, term } = replica.status
    this.#chosenTerm = term
    if (preference !== undefined && leader !== id) transport.send(leader, { kind: 'chosen', term })
  }

  /**
   * Returns the best voter to take over from a leader that must step down. Undefined means that the voter
   * with the longest log should take over.
   */
  successor(): NodeId | undefined {
    const { commitIndex } = this.#parts.replica.status
    const current = this.#candidatesWith(commitIndex)
    const preferred = this.#bestAbove(0, (id, { goodRounds }) => {
      const failsOften = this.#chancesOf(id) > 1
      return current.has(id) && goodRounds >= (failsOften ? this.#probationOf(id) : 1)
    })
    return preferred ?? [...current][0]
  }

  #mayHandOver({ priority }: LeaderPreference): boolean {
    if (priority === undefined) return false
    const { id, leader } = this.#parts.replica.status
    if (leader === id) return this.#bestAbove(priority, () => true) !== undefined
    return priority > (this.#healthy.get(leader)?.priority ?? 0)
  }

  #reportFitness(): void {
    const { replica, transport, diskSpeed } = this.#parts
    const { id, leader } = replica.status
    if (leader === id) return
    // Drop the reports that this node received as leader, which are outdated.
    this.#fitness.clear()
    if (leader !== 0)
      transport.send(leader, { kind: 'fitness', reaches: this.#reachedVoters(), writeMs: diskSpeed.writeMs })
  }

  #reachedVoters(): NodeId[] {
    const connected = this.#parts.transport.connected()
    return this.#parts.replica.status.config.voters.filter((id) => connected.has(id))
  }

  #isNoWorse(peer: NodeId): boolean {
    const { replica, diskSpeed } = this.#parts
    const fitness = this.#fitness.get(peer)
    if (fitness === undefined || !diskSpeed.isMatchedBy(fitness.writeMs)) return false
    return [replica.status.id, ...this.#reachedVoters()].every(
      (id) => id === peer || fitness.reaches.includes(id),
    )
  }

  #canLead(): boolean {
    const { replica, transport, isHealthy } = this.#parts
    const { id: self, config } = replica.status
    const connected = transport.connected()
    if (!config.voters.includes(self) || !isHealthy()) return false
    return quorumValue(config, (id) => (id === self || connected.has(id) ? 1 : 0)) === 1
  }

  #report(canLead: boolean): void {
    const { preference, transport } = this.#parts
    if (preference?.priority === undefined) return
    for (const peer of transport.connected())
      transport.send(peer, { kind: 'priority', priority: preference.priority, canLead })
  }

  #observe(): void {
    this.#round++
    const current = this.#candidatesWith(this.#committedBefore)
    const { commitIndex, lastIndex } = this.#parts.replica.status
    if (commitIndex < this.#lastIndexBefore) this.#slowCommitIn = this.#round
    this.#committedBefore = commitIndex
    this.#lastIndexBefore = lastIndex
    for (const [id, peer] of this.#healthy) {
      peer.goodRounds = current.has(id) ? peer.goodRounds + 1 : 0
      if (this.#round - peer.reportedIn > REPORT_ROUNDS) this.#healthy.delete(id)
    }
    for (const [id, { lastIn }] of this.#chances)
      if (this.#round - lastIn > MEMORY_ROUNDS) this.#chances.delete(id)
  }

  #decide(ownPriority: number): void {
    const { replica, logger, isChangingMembers } = this.#parts
    const { serving, transferring, term } = replica.status
    if (!serving || transferring || term === this.#chosenTerm || isChangingMembers()) return
    // Stay leader while disks are slow, because an election could cost holders their locks.
    if (replica.slowWriteMs !== undefined || this.#round - this.#slowCommitIn < PROBATION_ROUNDS) return
    const to = this.#bestAbove(ownPriority, (id, { goodRounds }) => goodRounds >= this.#probationOf(id))
    if (to === undefined) return
    this.#transferee = to
    this.#countChance(to)
    this.#healthy.get(to)!.goodRounds = 0
    logger.info({ to }, 'transferring leadership to a node with a higher priority')
    replica.transferTo(to, (reason) => logger.info({ to, reason }, 'the preferred node did not take over'))
  }

  /**
   * Returns the voters that have the entry at `index` and whose disk and connections are no worse than ours,
   * longest log first. Empty on a follower.
   */
  #candidatesWith(index: LogIndex): ReadonlySet<NodeId> {
    const reached = this.#reachedVoters()
    const current = this.#parts.replica
      .progress()
      .filter(({ match, inSnapshot }) => match >= index && !inSnapshot)
    const ids = current.sort((one, other) => other.match - one.match).map(({ id }) => id)
    return new Set(ids.filter((id) => reached.includes(id) && this.#isNoWorse(id)))
  }

  #bestAbove(priority: number, isEligible: (id: NodeId, peer: HealthyPeer) => boolean): NodeId | undefined {
    const better = [...this.#healthy].filter(([id, peer]) => peer.priority > priority && isEligible(id, peer))
    return better.sort(([, one], [, other]) => other.priority - one.priority)[0]?.[0]
  }

  #probationOf(id: NodeId): number {
    return PROBATION_ROUNDS * 2 ** Math.min(this.#chancesOf(id), DOUBLINGS_MAX)
  }

  #chancesOf(id: NodeId): number {
    return this.#chances.get(id)?.count ?? 0
  }

  #countChance(id: NodeId): void {
    this.#chances.set(id, { count: this.#chancesOf(id) + 1, lastIn: this.#round })
  }
}
