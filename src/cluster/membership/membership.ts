import {
  type IgnoredReason,
  isJoint,
  type MemberSet,
  membersOf,
  NOBODY,
  type NodeId,
  type Status,
} from '../../../raft/index.js'
import type { Command, CommandReply } from '../../machine/commands/command.js'
import type { Clock } from '../../platform/clock.js'
import { memberName, numberOf, otherIncarnation } from '../../platform/member-id.js'
import type { MemberList } from '../../replica/ports/member-requests.js'
import type { Transport } from '../../replica/ports/transport.js'
import type { Proposals, ReplyListener } from '../../replica/proposals/proposals.js'
import type { Replica } from '../../replica/replica.js'
import type { Hello } from '../transport/index.js'
import { ChangeRefused } from './change-refused.js'
import { checkAddresses } from './check-addresses.js'
import { checkNewMember } from './check-new-member.js'
import type { Addresses, Directory } from './directory.js'

export interface MembershipParts {
  readonly self: NodeId
  readonly replica: Replica
  readonly proposals: Proposals
  readonly directory: Directory
  readonly transport: Pick<Transport, 'connected'>
  readonly clock: Clock
  readonly electionTimeoutMs: number
}

/** A learner at most this many entries behind the leader can become a voter without delaying commits. */
const BEHIND_MAX = 256
/**
 * How many election timeouts a change waits for the new voters to respond. An earlier round of heartbeats may
 * have to finish first.
 */
const RESPONSE_TIMEOUTS = 2

const NO_LISTENER: ReplyListener = { onReply: () => undefined, isGone: false }

/**
 * Adds, updates, promotes and removes members, and transfers leadership. The leader performs one operation at
 * a time. Each resolves when it is committed, or rejects with a `ChangeRefused`. If the leader changes
 * meanwhile, a rejected operation may still take effect.
 */
export class MembershipService {
  readonly #parts: MembershipParts
  readonly #checks = new Set<() => void>()
  /** True while an operation is in progress, even before the configuration changes. */
  #changing = false
  /** The feature level in each member's last hello, even if this node refused that hello. */
  readonly #levels = new Map<NodeId, number>()

  constructor(parts: MembershipParts) {
    this.#parts = parts
  }

  /** Call this when the leader, the members or the change in progress has changed. */
  onStatus(): void {
    this.#checkAgain()
    this.forgetRemovedMembers()
  }

  onHello({ from, level }: Pick<Hello, 'from' | 'level'>): void {
    this.#levels.set(from, level)
    const members = membersOf(this.#status.config)
    for (const id of this.#levels.keys()) if (!members.includes(id)) this.#levels.delete(id)
  }

  onStepped(): void {
    if (this.#checks.size > 0) this.#checkAgain()
  }

  /**
   * On the leader, deletes the addresses and disk ids of non-members, which a removal or an incomplete
   * addition has left. This cleanup makes it safe to interrupt an operation at any step. Call it when
   * addresses have been registered.
   */
  forgetRemovedMembers(): void {
    const { replica, proposals } = this.#parts
    const { serving, config } = this.#status
    if (!serving || !replica.hasAppliedTerm || this.isChanging()) return
    const members = new Set(membersOf(config))
    const { machine } = replica
    const registered = new Set([...machine.members.all.map(({ id }) => id), ...machine.disks.all.keys()])
    for (const node of registered)
      if (!members.has(node)) proposals.proposeAsLeader({ op: 'forgetMember', node }, NO_LISTENER)
  }

  /** Lists the members in a linearizable read. */
  list(): Promise<MemberList> {
    return this.#readAsLeader(() => this.#list())
  }

  #list(): MemberList {
    const { self, replica, directory } = this.#parts
    const matches = new Map(replica.progress().map(({ id, match }) => [id, match]))
    const streams = this.#parts.transport.connected()
    const { lastIndex } = replica.status
    const members = directory.members().map((member) => ({
      ...member,
      match: member.id === self ? lastIndex : (matches.get(member.id) ?? 0),
      connected: member.id === self || streams.has(member.id),
    }))
    return { leader: self, lastIndex, members, changing: this.isChanging() }
  }

  /**
   * Adds a node as a learner, unless it is already a member with these addresses. An earlier incarnation
   * stays a voter until the promotion, which tells a restarted rejoin that the node should vote.
   */
  async add(id: NodeId, addresses: Addresses): Promise<void> {
    const { peer, client } = this.#parts.directory.addressesOf(id)
    const isSame = peer === addresses.peer && client === addresses.client
    if (isSame && (await this.#isDone(membersOf(this.#status.config).includes(id)))) return
    this.#mustLead()
    if (this.isChanging()) throw this.#ignored('change_in_progress')
    checkNewMember(id, addresses, this.#list().members)
    await this.#exclusively(async () => {
      await this.#registerAddresses(id, addresses)
      const { voters, learners } = this.#status.config
      await this.#reconfigure({ voters, learners: [...otherNodes(learners, id), id] })
    })
  }

  async update(id: NodeId, addresses: Addresses): Promise<void> {
    this.#mustLead()
    this.#mustBeMember(id)
    checkAddresses(id, addresses, this.#parts.directory.members())
    await this.#exclusively(() => this.#propose({ op: 'setMemberAddresses', node: id, ...addresses }))
  }

  /** Promotes a learner that has caught up, in place of its earlier incarnation. Does nothing for a voter. */
  async promote(id: NodeId): Promise<void> {
    if (await this.#isDone(this.#status.config.voters.includes(id))) return
    this.#mustLead()
    const { config, lastIndex } = this.#status
    this.#mustBeMember(id)
    this.#mustKnowLevel(id)
    this.#mustBeCaughtUp(id, lastIndex)
    const learners = config.learners.filter((learner) => learner !== id)
    await this.#changeTo({ voters: [...otherNodes(config.voters, id), id], learners })
  }

  /** Removes a member and its addresses. Does nothing if it is not a member. */
  async remove(id: NodeId): Promise<void> {
    if (await this.#isDone(!membersOf(this.#status.config).includes(id))) return
    this.#mustLead()
    const { config } = this.#status
    const voters = config.voters.filter((voter) => voter !== id)
    if (voters.length === 0) {
      throw new ChangeRefused(
        'INVALID',
        `node ${memberName(id)} is the last voter; add and promote another one first`,
      )
    }
    await this.#changeTo({ voters, learners: config.learners.filter((learner) => learner !== id) })
  }

  /**
   * Transfers leadership to `to`, or for `NOBODY` to the connected voter with the longest log. Resolves with
   * the new leader, which may be a different voter.
   */
  async transfer(to: NodeId): Promise<NodeId> {
    this.#mustLead()
    const { self } = this.#parts
    const transferee = to === NOBODY ? this.#mostUpToDate() : to
    if (transferee === self) return self
    if (!this.#status.config.voters.includes(transferee)) throw this.#notA('voter', transferee)
    return await this.#exclusively(() => this.#transferTo(transferee))
  }

  #transferTo(transferee: NodeId): Promise<NodeId> {
    const { self, replica, transport } = this.#parts
    // Trying to transfer to a disconnected node would block all writes for an election timeout.
    if (!transport.connected().has(transferee)) {
      throw new ChangeRefused(
        'NOT_READY',
        `node ${memberName(transferee)} is not connected, so it did not take over leadership, and node ${memberName(self)} continues; see "lockkeeper status"`,
      )
    }
    const { term: before } = this.#status
    return this.#request(
      (onIgnored) => replica.transferTo(transferee, onIgnored),
      () => {
        const { role, leader, term } = this.#status
        if (leader === NOBODY || (role === 'leader' && term === before)) return undefined
        if (leader === self) throw this.#ignored('transfer_failed')
        return leader
      },
    )
  }

  get #status(): Status {
    return this.#parts.replica.status
  }

  isChanging(): boolean {
    const { config, configCommitted } = this.#status
    return this.#changing || !configCommitted || isJoint(config)
  }

  async #exclusively<T>(operation: () => Promise<T>): Promise<T> {
    if (this.isChanging() || this.#status.transferring) {
      throw this.#ignored('change_in_progress')
    }
    this.#changing = true
    try {
      return await operation()
    } finally {
      this.#changing = false
      this.forgetRemovedMembers()
    }
  }

  /**
   * Also registers the addresses of other members that have none in the log, because the new node may not
   * have them in its configuration file.
   */
  async #registerAddresses(id: NodeId, addresses: Addresses): Promise<void> {
    const { directory, replica } = this.#parts
    const unknown = directory
      .members()
      .filter((member) => replica.machine.members.get(member.id) === undefined)
    const missing = [...unknown, { id, ...addresses }]
    await Promise.all(
      missing
        .filter(({ peer }) => peer !== '')
        .map(({ id: node, peer, client }) => this.#propose({ op: 'setMemberAddresses', node, peer, client })),
    )
  }

  async #propose(command: Command): Promise<void> {
    let reply: CommandReply | undefined
    let over = false
    const listener: ReplyListener = {
      onReply: (received) => {
        reply = received
        this.onStatus()
      },
      get isGone() {
        return over
      },
    }
    this.#parts.proposals.proposeAsLeader(command, listener)
    try {
      const result = await this.#until(() => reply ?? this.#keepWaiting())
      if (result.kind === 'refused') throw new ChangeRefused('LIMIT', result.message)
    } finally {
      over = true
    }
  }

  /**
   * Changes the members, after checking that a majority of the new voters is available. Otherwise the change
   * would never complete, and the cluster would have no leader.
   */
  async #changeTo(target: MemberSet): Promise<void> {
    this.#mustReachMajority(target.voters)
    await this.#exclusively(async () => {
      if (!sameIds(target.voters, this.#status.config.voters))
        await this.#untilMajorityResponds(target.voters)
      await this.#reconfigure(target)
    })
  }

  /** Waits for fresh responses, because a node that is frozen or powered off stays connected for seconds. */
  async #untilMajorityResponds(voters: readonly NodeId[]): Promise<void> {
    const { self, replica, clock, electionTimeoutMs } = this.#parts
    let end: 'refused' | 'late' | undefined
    const endAs = (reason: typeof end) => (): void => {
      end = reason
      this.#checkAgain()
    }
    const responders = replica.probeFollowers(endAs('refused'))
    const timer = clock.after(RESPONSE_TIMEOUTS * electionTimeoutMs, endAs('late'))
    try {
      await this.#until(() => {
        this.#mustLead()
        if (end === 'refused') throw this.#notLeader()
        if (this.#status.transferring) throw this.#ignored('transferring')
        const silent = voters.filter((id) => id !== self && !responders().includes(id))
        if (silent.length < voters.length / 2) return true
        if (end === undefined) return undefined
        const names = silent.map((id) => `node ${memberName(id)}`).join(', ')
        throw noMajority(voters.length - silent.length, voters.length, `respond (not ${names})`)
      })
    } finally {
      timer.cancel()
    }
  }

  async #reconfigure(target: MemberSet): Promise<void> {
    this.#mustLead()
    await this.#request(
      (onIgnored) => this.#parts.replica.reconfigure(target, onIgnored),
      () => {
        const { config, configCommitted } = this.#status
        const isDone = configCommitted && !isJoint(config) && sameMembers(config, target)
        return isDone || this.#keepWaiting()
      },
    )
  }

  /**
   * Makes a request to Raft, and resolves with the first defined result of `probe`. Rejects if Raft ignores
   * the request.
   */
  #request<T>(
    make: (onIgnored: (reason: IgnoredReason) => void) => void,
    probe: () => T | undefined,
  ): Promise<T> {
    let ignored: IgnoredReason | undefined
    make((reason) => {
      ignored = reason
      this.#checkAgain()
    })
    return this.#until(() => {
      if (ignored !== undefined) throw this.#ignored(ignored)
      return probe()
    })
  }

  #checkAgain(): void {
    for (const check of [...this.#checks]) check()
  }

  /** Resolves with what `probe` returns, as soon as that is not undefined. Rejects with what it throws. */
  #until<T>(probe: () => T | undefined): Promise<T> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        try {
          const found = probe()
          if (found === undefined) return
          resolve(found)
        } catch (error) {
          reject(error)
        }
        this.#checks.delete(check)
      }
      this.#checks.add(check)
      check()
    })
  }

  #keepWaiting(): undefined {
    if (this.#status.role === 'leader') return undefined
    throw this.#notLeader('; the change may still take effect: see "lockkeeper members"')
  }

  async #isDone(isThere: boolean): Promise<boolean> {
    if (!isThere || this.isChanging()) return false
    await this.#readAsLeader(() => undefined)
    return true
  }

  /**
   * Confirms leadership, and calls `read` synchronously in the callback of `confirmRead`. Work after a
   * promise would escape the time slice, and hundreds of reads may be confirmed together.
   */
  #readAsLeader<T>(read: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#mustLead()
      this.#parts.replica.confirmRead((isConfirmed) => {
        try {
          if (!isConfirmed) throw this.#notLeader()
          this.#mustLead()
          resolve(read())
        } catch (error) {
          reject(error)
        }
      })
    })
  }

  #mustBeMember(id: NodeId): void {
    if (!membersOf(this.#status.config).includes(id)) throw this.#notA('member', id)
  }

  #notA(what: 'voter' | 'member', id: NodeId): ChangeRefused {
    const now = otherIncarnation(id, membersOf(this.#status.config))
    const remedy =
      now === undefined
        ? 'see "lockkeeper members"'
        : `that node lost its disk, and is member ${memberName(now)} now`
    return new ChangeRefused('INVALID', `node ${memberName(id)} is not a ${what}; ${remedy}`)
  }

  /**
   * Throws if the node's version is below the cluster's feature level. Peers refuse such a node, so it would
   * never catch up.
   */
  #mustKnowLevel(id: NodeId): void {
    const { level } = this.#parts.replica.machine
    const known = this.#levels.get(id) ?? level
    if (known >= level) return
    const cause = `its version knows feature level ${known}, and the cluster is on level ${level}`
    const remedy = `upgrade and start it, and repeat this command, or undo it with "lockkeeper members remove ${memberName(id)}"`
    throw new ChangeRefused('INVALID', `node ${memberName(id)} stays a learner, because ${cause}; ${remedy}`)
  }

  /**
   * Also requires one acknowledged entry, because with a short log even a node that never ran is within
   * `BEHIND_MAX`.
   */
  #mustBeCaughtUp(id: NodeId, lastIndex: number): void {
    const { replica } = this.#parts
    const match = replica.progress().find((follower) => follower.id === id)?.match ?? 0
    const behind = lastIndex - match
    const isReached = this.#parts.transport.connected().has(id)
    if (match > 0 && behind <= BEHIND_MAX && isReached) return
    const remedy = 'check that it was started with an empty directory, and that it can be reached'
    if (match === 0 || !isReached)
      throw new ChangeRefused('NOT_READY', `node ${memberName(id)} does not respond; ${remedy}`)
    const figures = `${behind} entries behind, at most ${BEHIND_MAX} are allowed`
    throw new ChangeRefused('NOT_READY', `node ${memberName(id)} has not caught up (${figures}); wait`)
  }

  #mustLead(): void {
    const { role, serving } = this.#status
    if (role !== 'leader') throw this.#notLeader()
    if (!serving) throw this.#ignored('not_serving')
  }

  #mustReachMajority(voters: readonly NodeId[]): void {
    const { self } = this.#parts
    const streams = this.#parts.transport.connected()
    const reached = voters.filter((id) => id === self || streams.has(id)).length
    if (reached <= voters.length / 2) throw noMajority(reached, voters.length, 'are connected')
  }

  #ignored(reason: IgnoredReason): ChangeRefused {
    switch (reason) {
      case 'not_leader':
        return this.#notLeader()
      case 'not_serving':
        return new ChangeRefused('NO_LEADER', 'this node has just been elected; retry in a moment')
      case 'transferring':
      case 'too_soon':
        return new ChangeRefused('BUSY', 'leadership is being transferred; retry when that is done')
      case 'change_in_progress':
        return new ChangeRefused('BUSY', 'another change is in progress; retry when that is done')
      case 'invalid':
        return new ChangeRefused('INVALID', 'the members have changed meanwhile; see "lockkeeper members"')
      case 'transfer_failed':
        return new ChangeRefused(
          'NOT_READY',
          `the other node did not take over leadership in time, and node ${memberName(this.#parts.self)} continues; check that the other node runs and can be reached`,
        )
    }
  }

  #mostUpToDate(): NodeId {
    const { self, replica, transport } = this.#parts
    const voters = replica.progress().filter(({ id }) => this.#status.config.voters.includes(id))
    const connected = voters.filter(({ id }) => transport.connected().has(id))
    const transferees = connected.length > 0 ? connected : voters
    return transferees.reduce((best, each) => (each.match > best.match ? each : best), {
      id: self,
      match: -1,
    }).id
  }

  #notLeader(addition = ''): ChangeRefused {
    const { self, directory } = this.#parts
    const { leader } = this.#status
    if (leader === NOBODY || leader === self) {
      return new ChangeRefused(
        'NO_LEADER',
        `node ${memberName(self)} is not the leader, and knows of none${addition}`,
      )
    }
    const { client } = directory.addressesOf(leader)
    return new ChangeRefused(
      'NOT_LEADER',
      `node ${memberName(self)} is not the leader; ask node ${memberName(leader)} at ${client}${addition}`,
    )
  }
}

function noMajority(count: number, voters: number, what: string): ChangeRefused {
  return new ChangeRefused(
    'NOT_READY',
    `only ${count} of the ${voters} voters of the new configuration ${what}, which is not a majority; start the others, or remove those that are lost first`,
  )
}

function otherNodes(members: readonly NodeId[], id: NodeId): NodeId[] {
  return members.filter((member) => numberOf(member) !== numberOf(id))
}

function sameMembers(one: MemberSet, other: MemberSet): boolean {
  return sameIds(one.voters, other.voters) && sameIds(one.learners, other.learners)
}

function sameIds(one: readonly NodeId[], other: readonly NodeId[]): boolean {
  return one.length === other.length && one.every((id) => other.includes(id))
}
