import type { Timer } from '../../../platform/clock.js'
import type {
  AttachResponse,
  ClientHello,
  Topology,
  Welcome,
} from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Route } from '../../connection/route.js'
import { RefusedError } from '../../errors.js'
import type { Link, Problem, ReaderPorts } from '../../ports.js'
import type { WaitingLease } from '../../renewal/waiting-leases.js'
import { type AttemptTimeout, limitAfter } from './attempt-timeout.js'
import { type DialOwner, type EndedTurn, SessionDial } from './dial.js'
import { type DialReason, nextDial } from './next-dial.js'

/** The stream that a dialer keeps attached. Any of these callbacks may stop the dialer. */
export interface DialerListener {
  readonly renewer: WaitingLease | undefined
  readonly isGuest: boolean
  hello(): ClientHello
  onAttached(welcome: Welcome, helloSentMs: number): void
  onFrame(frame: AttachResponse): void
  onDetached(address: string, problem: Problem): void
  onRefused(refusal: RefusedError): void
}

interface AttachedNode {
  readonly dial: SessionDial
  readonly clusterId: string
  readonly nodeId: number
  readonly sinceMs: number
  isResting: boolean
}

/** A stream that has lasted this long resets the backoff. */
const STEADY_MS = 1_000

/**
 * Keeps one session attached to a node, preferably the leader. The old node stays attached until the new one
 * has sent its welcome, so a move interrupts nothing. At most three dials exist: one attached, one in
 * progress, and one that has timed out.
 */
export class Dialer implements DialOwner {
  readonly ports: ReaderPorts
  readonly route: Route
  readonly attemptTimeout: AttemptTimeout
  readonly #listener: DialerListener
  #attached: AttachedNode | undefined
  #attempt: SessionDial | undefined
  /**
   * The oldest dial that has timed out while no node was attached. It stays open, because if the disks are
   * merely slow, its welcome arrives before a newer dial's.
   */
  #late: SessionDial | undefined
  #planned: Timer | undefined
  #failures = 0
  #moves = 0
  #triedLeader = 0
  /** The number of timeouts at each address since the attached node last changed. */
  #timeouts: Map<string, number> | undefined
  #identity = ''
  #isStopped = false

  constructor(ports: ReaderPorts, route: Route, listener: DialerListener, attemptTimeout: AttemptTimeout) {
    this.ports = ports
    this.route = route
    this.#listener = listener
    this.attemptTimeout = attemptTimeout
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  get link(): Link | undefined {
    return this.#attached?.dial.link
  }

  get address(): string | undefined {
    return this.#attached?.dial.address
  }

  get nodeId(): number | undefined {
    return this.#attached?.nodeId
  }

  /**
   * Looks for another node, and keeps the attached one meanwhile. Does nothing during an attempt or a
   * backoff.
   */
  findNode(reason: DialReason): void {
    const isPausing = this.#attached === undefined && this.#planned !== undefined
    if (!this.#isStopped && this.#attempt === undefined && !isPausing)
      this.#dial(this.route.next(this.address), reason)
  }

  stay(): void {
    if (this.#attached !== undefined && this.#attempt?.reason === 'silence') this.#abandonAttempt()
  }

  /**
   * Called for each request. A session that has put off its move to the leader while idle now plans that
   * move.
   */
  onRequest(): void {
    if (!this.#attached?.isResting) return
    this.#attached.isResting = false
    this.#follow(this.route.topology)
  }

  drop(problem: Problem): void {
    this.#attached?.dial.fail(problem)
  }

  stop(): void {
    this.#isStopped = true
    this.suspend()
  }

  /** Disconnects until `findNode` is called. */
  suspend(): void {
    this.#cancelPlan()
    this.#abandonAttempt()
    this.#late?.close()
    this.#attached?.dial.close()
    this.#attached = this.#late = undefined
  }

  // ---- called by its dials

  hello(): ClientHello {
    return this.#listener.hello()
  }

  limitAt(address: string): number {
    return limitAfter(this.attemptTimeout, this.#timeouts?.get(address) ?? 0)
  }

  onTimeout(dial: SessionDial, limitMs: number, problem: Problem): void {
    this.#timeouts ??= new Map()
    this.#timeouts.set(dial.address, (this.#timeouts.get(dial.address) ?? 0) + 1)
    const lateMs = this.attemptTimeout.maxMs - limitMs
    if (this.#attached !== undefined || lateMs <= 0 || this.#late?.state === 'late') return dial.fail(problem)
    this.#late = dial
    dial.keepLate(lateMs)
    this.onFailed(dial, problem)
  }

  onReturned(dial: SessionDial): void {
    this.#abandonAttempt()
    this.#cancelPlan()
    this.#attempt = dial
    this.#late = undefined
  }

  onFailed({ address }: SessionDial, problem: Problem): void {
    this.#attempt = undefined
    this.#failed(address, problem)
  }

  onWelcome(dial: SessionDial, welcome: Welcome, { wasCrowded, channel }: EndedTurn): void {
    const { nodeId, clusterId, topology } = welcome
    this.#late?.close()
    this.#attached?.dial.close()
    this.#attempt = this.#late = this.#timeouts = undefined
    this.#identity = `${clusterId} ${topology?.foundingId} ${channel?.credential}`
    const attached = { dial, clusterId, nodeId, sinceMs: this.ports.clock.nowMs(), isResting: false }
    this.#attached = attached
    this.route.onReached(dial.address)
    if (topology !== undefined) this.#teach(topology)
    if (nodeId === this.#triedLeader) this.#triedLeader = 0
    this.#listener.onAttached(welcome, dial.helloSentMs)
    // Set this after `onAttached`, so that the requests resent there do not trigger a move to the leader.
    attached.isResting = wasCrowded
    if (topology !== undefined && dial.state === 'attached') this.#follow(topology)
  }

  onFrame(dial: SessionDial, frame: AttachResponse): void {
    this.#listener.onFrame(frame)
    if (frame.topology === undefined || dial.state !== 'attached') return
    this.#teach(frame.topology)
    this.#follow(frame.topology)
  }

  onBroken({ address }: SessionDial, problem: Problem): void {
    if (this.ports.clock.nowMs() - this.#attached!.sinceMs >= STEADY_MS) this.#failures = 0
    this.#attached = this.#timeouts = undefined
    this.#cancelPlan()
    this.#listener.onDetached(address, problem)
    this.#failed(address, problem)
  }

  // ---- the choice of the next dial

  #dial(address: string, reason: DialReason): void {
    this.route.trying(address)
    this.#attempt = new SessionDial(this, address, reason, {
      lease: this.#listener.renewer,
      identity: this.#identity,
    })
    this.#attempt.begin()
  }

  #failed(address: string, problem: Problem): void {
    if (this.#isStopped) return
    this.route.onFailed(address, problem)
    if (problem instanceof RefusedError) this.#listener.onRefused(problem)
    if (!this.#isStopped && this.#attached === undefined && this.#attempt === undefined) this.#plan()
  }

  /**
   * Passes the topology to the route. A guest session, such as an escrow, must not switch the keeper's route
   * to another cluster.
   */
  #teach(topology: Topology): void {
    const { clusterId, dial } = this.#attached!
    if (!this.#listener.isGuest || !this.route.isOther({ clusterId, foundingId: topology.foundingId }))
      this.route.learn(topology, dial.address, clusterId)
  }

  #follow(topology: Topology): void {
    if (topology.leaderId === 0 || topology.leaderId === this.nodeId) this.#triedLeader = 0
    this.#plan(topology.leaderId)
  }

  #plan(leaderId = 0): void {
    const { clock, random } = this.ports
    const node = this.#attached
    const situation = {
      attached: node && { nodeId: node.nodeId, forMs: clock.nowMs() - node.sinceMs },
      leaderId,
      triedLeader: this.#triedLeader,
      isResting: node?.isResting ?? false,
      failures: this.#failures,
      moves: this.#moves,
    }
    this.#cancelPlan()
    const next = nextDial(situation, random)
    if (next === undefined) return
    this.#failures = next.failures
    this.#moves = next.moves
    this.#planned = clock.after(next.afterMs, () => {
      this.#planned = undefined
      if (next.reason === 'leader') return this.#moveTo(leaderId)
      this.findNode(next.reason)
      if (next.reason === 'leaderless') this.#plan()
    })
  }

  #moveTo(leaderId: number): void {
    const address = this.route.leaderAddress
    if (address === undefined || this.#attempt !== undefined) return
    this.#moves++
    this.#triedLeader = leaderId
    this.#dial(address, 'leader')
  }

  #cancelPlan(): void {
    this.#planned?.cancel()
    this.#planned = undefined
  }

  #abandonAttempt(): void {
    this.#attempt?.close()
    this.#attempt = undefined
  }
}
