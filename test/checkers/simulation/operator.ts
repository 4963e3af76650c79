import { membersOf, NOBODY, type NodeId } from '../../../raft/index.js'
import { ChangeRefused } from '../../../src/cluster/membership/change-refused.js'
import type { MembershipService } from '../../../src/cluster/membership/membership.js'
import { incarnationOf } from '../../../src/platform/member-id.js'
import type { MemberList } from '../../../src/replica/ports/member-requests.js'
import { addressOf } from '../../../src/testing/simulated/client-network.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import { peerAddressOf } from '../../../src/testing/simulated/simulated-transport.js'
import type { SimulatedWorld } from '../../../src/testing/simulated/world.js'
import { Actor } from './actor.js'
import type { Cluster } from './cluster.js'
import type { DiskCopy } from './disk-loss.js'
import type { History } from './history.js'
import type { Scenario } from './scenario.js'

export interface OperatorParts {
  readonly name: string
  readonly world: SimulatedWorld
  readonly random: Random
  readonly history: History
  readonly cluster: Cluster
  /** Nodes that any operator has removed or is removing: their ids are never used again. */
  readonly removedNodes: Set<NodeId>
  /** Changes that any operator has requested, and that have no reply yet; they may not be in the log. */
  readonly pendingChanges: Set<RequestedChange>
  /** Between two changes, on average, in ms. */
  readonly pauseMs: number
}

/** A change that an operator requests from the leader. */
export interface RequestedChange {
  readonly what: 'added' | 'promoted' | 'removed' | 'transferred'
  readonly node: NodeId
  readonly act: (membership: MembershipService) => Promise<unknown>
}

type Answer<T> = { readonly value: T } | ChangeRefused | undefined

/** The numbers of voters that an operator chooses from. */
const SIZES = [1, 2, 3, 3, 3, 4, 5, 5, 5]
/** Processes of removed nodes that keep running, to see that they do no harm. */
const REMOVED_RUNNING_MAX = 2
const ATTEMPTS_MAX = 40
/** Well below the time in which an operator must have finished after the faults. */
const PAUSE_MS_MAX = 15_000
const RETRY_MS_MAX = 300
/** How long to wait for a reply. An operation that has begun may still take effect. */
const REPLY_TIMEOUT_MS = 4_000
/** After a power cut, nodes are back within this time. */
const BACK_MS_MAX = 3_000

/** Several, who work independently, and know nothing of each other but the nodes that are gone. */
export function startOperators(
  { operators, changePauseMs: pauseMs }: Scenario,
  parts: Pick<OperatorParts, 'world' | 'history' | 'cluster'>,
  random: Random,
): ClusterOperator[] {
  const shared = { removedNodes: new Set<NodeId>(), pendingChanges: new Set<RequestedChange>() }
  return Array.from(
    { length: operators },
    (_, k) => new ClusterOperator({ ...parts, ...shared, pauseMs, random: random.fork(), name: `o${k + 1}` }),
  )
}

/**
 * Changes the members, as an operator would with the list of members that the leader returns. It adds or removes nodes until there are as
 * many voters as it wants, and then chooses another number, transfers leadership, or destroys a machine. Requests that are refused or get
 * no reply are repeated.
 */
export class ClusterOperator extends Actor {
  readonly #parts: OperatorParts
  #size: number
  #copy: { readonly id: NodeId; readonly disk: DiskCopy } | undefined
  readonly counts = { added: 0, promoted: 0, removed: 0, leadersRemoved: 0, destroyed: 0, transferred: 0 }

  constructor(parts: OperatorParts) {
    super()
    this.#parts = parts
    this.#size = parts.random.pick(SIZES)
    this.begin(() => this.#work())
  }

  /** After the faults: removes nodes whose machines are destroyed, and replaces a living node by a new one. */
  async tidyUp(): Promise<void> {
    const { cluster, random, history } = this.#parts
    const { members } = await this.#unchangingList()
    for (const { id } of members) if (cluster.isGone(id)) await this.#pursue(this.#remove(id))
    const living = members.filter(({ id, isVoter }) => isVoter && !cluster.isGone(id))
    const newcomer = cluster.build()
    const victim = random.pick(living).id
    for (const change of [this.#add(newcomer), this.#promote(newcomer), this.#remove(victim)])
      await this.#pursue(change)
    const { members: after } = await this.#unchangingList()
    const isDone = after.some(({ id, isVoter }) => id === newcomer && isVoter)
    if (!isDone || after.some(({ id }) => id === victim || cluster.isGone(id)))
      history.broken('P10 availability: members change without faults', { newcomer, victim, after })
  }

  async #work(): Promise<void> {
    const { random, pauseMs } = this.#parts
    while (!this.isEnding) {
      await this.#pause(Math.min(random.exponential(pauseMs), PAUSE_MS_MAX))
      const list = await this.#list()
      const change = this.isEnding || list === undefined ? undefined : this.#choose(list)
      if (change !== undefined) await this.#pursue(change)
    }
  }

  #choose({ leader, members, changing: isInProgress }: MemberList): RequestedChange | undefined {
    const { random, cluster, removedNodes, pendingChanges } = this.#parts
    const changing = isInProgress || pendingChanges.size > 0
    const ids = members.map(({ id }) => id)
    // Another change is refused, but the request must do no harm.
    if (changing && random.chance(0.3)) return undefined
    if (!changing) this.#destroyRemoved(ids)
    const dead = ids.find((id) => cluster.isGone(id))
    // A node that has lost its disk rejoins by itself after a while.
    const isComingBack = !cluster.isRepaired || (dead !== undefined && cluster.ids.includes(dead))
    if (isComingBack && random.chance(0.7)) return undefined
    if (dead !== undefined) return this.#remove(dead)
    const rolledBack = changing ? undefined : this.#rollBack()
    if (rolledBack !== undefined) return rolledBack
    const learner = members.find(({ isVoter }) => !isVoter)?.id
    if (learner !== undefined) {
      const isUnwanted = removedNodes.has(learner) || random.chance(0.1)
      return isUnwanted ? this.#remove(learner) : this.#promote(learner)
    }
    if (ids.length < this.#size) return this.#add(this.#newcomer(ids))
    if (ids.length > this.#size) return this.#remove(random.chance(0.4) ? leader : random.pick(ids))
    this.#size = random.pick(SIZES)
    if (random.chance(0.3)) return this.#transfer(random.pick([NOBODY, ...ids]))
    const isExpendable = !changing && ids.length >= 3 && random.chance(0.7)
    if (!isExpendable) return undefined
    const victim = random.pick([leader, ...ids])
    return random.pick([this.#destroy, this.#copyDisk, this.#copyDisk, this.#empty]).call(this, victim)
  }

  /** The others are a majority, whatever else happens to them: only their disks must survive. */
  #destroy(id: NodeId): RequestedChange {
    this.counts.destroyed++
    this.#parts.cluster.scrap(id)
    return this.#remove(id)
  }

  /** The node may be back before the others, which restart meanwhile: so some know less than before. */
  #empty(id: NodeId): RequestedChange | undefined {
    const { cluster, world, random } = this.#parts
    if (random.chance(0.5)) return this.#emptyWithOneBehind(id)
    if (!cluster.empty(id)) return undefined
    const restarting = random.chance(0.6) ? cluster.ids.filter((other) => other !== id) : []
    for (const other of restarting) cluster.crash(other)
    for (const each of [id, ...restarting])
      world.plan(random.between(0, BACK_MS_MAX), () => cluster.start(each))
    return random.chance(0.3) ? this.#remove(id) : undefined
  }

  /**
   * Another node is down and misses what is acknowledged. Then all crash, and these two are back before the others: if that node accepted
   * the emptied one, they would elect a leader without the acknowledged entries. The emptied node is removed at the next step.
   */
  #emptyWithOneBehind(id: NodeId): undefined {
    const { cluster, world, random } = this.#parts
    const others = cluster.ids.filter((other) => other !== id)
    const behind = random.pick(others)
    cluster.crash(behind)
    world.plan(random.between(200, 2_000), () => {
      if (this.isEnding || !cluster.empty(id)) return cluster.start(behind)
      for (const other of others) cluster.crash(other)
      for (const each of [id, behind]) world.plan(random.between(0, 500), () => cluster.start(each))
      for (const other of others) world.plan(random.between(500, BACK_MS_MAX), () => cluster.start(other))
    })
  }

  /** At the next step, the disk gets its present content again. Returns that there is nothing to do meanwhile. */
  #copyDisk(id: NodeId): undefined {
    this.#copy = { id, disk: this.#parts.cluster.copyDisk(id) }
  }

  /** Restores the copy of the last step: everything that the node has acknowledged since is lost. */
  #rollBack(): RequestedChange | undefined {
    const copy = this.#copy
    this.#copy = undefined
    const isDone = copy !== undefined && this.#parts.cluster.rollBack(copy.id, copy.disk)
    return isDone ? this.#remove(copy.id) : undefined
  }

  /** Destroys machines whose nodes are no longer members. */
  #destroyRemoved(members: readonly NodeId[]): void {
    const { cluster, removedNodes, random } = this.#parts
    const running = cluster.ids.filter((id) => removedNodes.has(id) && !members.includes(id))
    running.forEach((id, k) => {
      if (k < running.length - REMOVED_RUNNING_MAX || random.chance(0.1)) cluster.scrap(id)
    })
  }

  /** A node that waits to be added, or a new one. */
  #newcomer(members: readonly NodeId[]): NodeId {
    const { cluster, removedNodes } = this.#parts
    const isWaiting = (id: NodeId): boolean =>
      incarnationOf(id) === 0 && !members.includes(id) && !removedNodes.has(id)
    return cluster.ids.find(isWaiting) ?? cluster.build()
  }

  #add(node: NodeId): RequestedChange {
    const addresses = { peer: peerAddressOf(node), client: addressOf(node) }
    return { what: 'added', node, act: (membership) => membership.add(node, addresses) }
  }

  #promote(node: NodeId): RequestedChange {
    return { what: 'promoted', node, act: (membership) => membership.promote(node) }
  }

  #remove(node: NodeId): RequestedChange {
    this.#parts.removedNodes.add(node)
    return { what: 'removed', node, act: (membership) => membership.remove(node) }
  }

  #transfer(node: NodeId): RequestedChange {
    return { what: 'transferred', node, act: (membership) => membership.transfer(node) }
  }

  async #pursue(change: RequestedChange): Promise<void> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX && this.#isStillUseful(change); attempt++) {
      const leader = this.#parts.cluster.elected
      this.#parts.pendingChanges.add(change)
      const answer = await this.#ask(`${change.what} ${change.node}`, change.act)
      this.#parts.pendingChanges.delete(change)
      if (answer instanceof ChangeRefused) {
        if (answer.code === 'INVALID') return
      } else if (answer !== undefined) {
        this.counts[change.what]++
        if (change.what === 'removed' && change.node === leader?.id) this.counts.leadersRemoved++
        return
      }
      await this.#pause(this.#parts.random.between(0, RETRY_MS_MAX))
    }
  }

  /** Other operators work meanwhile. While a destroyed node is a member, no other is removed; and a removed node is not added again. */
  #isStillUseful({ what, node }: RequestedChange): boolean {
    const { cluster, removedNodes } = this.#parts
    if (what === 'added' || what === 'promoted') return !removedNodes.has(node) && !cluster.isGone(node)
    if (what === 'transferred') return node === NOBODY || !cluster.isGone(node)
    if (cluster.isGone(node)) return true
    const status = cluster.elected?.replica.status
    return status === undefined || !membersOf(status.config).some((id) => cluster.isGone(id))
  }

  async #unchangingList(): Promise<MemberList> {
    for (;;) {
      const list = await this.#list()
      if (list?.changing === false) return list
      await this.#pause(RETRY_MS_MAX)
    }
  }

  async #list(): Promise<MemberList | undefined> {
    const answer = await this.#ask('list', (membership) => membership.list())
    return answer instanceof ChangeRefused ? undefined : answer?.value
  }

  /** Undefined: there is no leader, or no reply. */
  #ask<T>(what: string, act: (membership: MembershipService) => Promise<T>): Promise<Answer<T>> {
    const { cluster, world, history, name } = this.#parts
    const leader = cluster.elected
    if (!leader?.process.awake) return Promise.resolve(undefined)
    return new Promise((resolve) => {
      const timeout = world.plan(REPLY_TIMEOUT_MS, () => resolve(undefined))
      const settle = (answer: NonNullable<Answer<T>>): void => {
        timeout.cancel()
        resolve(answer)
        history.note(name, `${what}: ${answer instanceof ChangeRefused ? answer.message : 'yes'}`)
      }
      act(leader.membership).then(
        (value) => settle({ value }),
        (error: unknown) => {
          if (error instanceof ChangeRefused) settle(error)
          else history.broken('operator: unexpected error', { what, error })
        },
      )
    })
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#parts.world.plan(ms, resolve))
  }
}
