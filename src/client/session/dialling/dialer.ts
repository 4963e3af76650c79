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

/** The stream that a dialer keeps attached. It may stop the dialer from within any of these. */
export interface DialerListener {
  readonly renewer: WaitingLease | undefined
  /** See `StreamListener`. */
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
  /** See `DialSituation`. */
  isResting: boolean
}

/** After a stream that lasted this long, the next attempt need not wait for earlier failures. */
const STEADY_MS = 1_000

/**
 * Keeps one session attached to some node, by preference the leader. It stays attached to the old node until the new one has sent its
 * welcome, so a move interrupts nothing. Besides the attached dial, it has at most one in progress and one that is late.
 */
export class Dialer implements DialOwner {
  readonly ports: ReaderPorts
  readonly route: Route
  readonly attemptTimeout: AttemptTimeout
  readonly #listener: DialerListener
  #attached: AttachedNode | undefined
  #attempt: SessionDial | undefined
  /** The oldest hello that has timed out while no node was attached. On slow disks, its welcome comes before that of any later one. */
  #late: SessionDial | undefined
  /** Begins what `nextDial` has chosen. */
  #planned: Timer | undefined
  #failures = 0
  #moves = 0
  #triedLeader = 0
  /** Attempts that took too long, by address, since the last change of the attached node. */
  #timeouts: Map<string, number> | undefined
  /** See `HelloTurn`. */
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

  /** Looks for another node, and keeps the attached one until then. Has no effect during an attempt, or the pause after a failed one. */
  findNode(reason: DialReason): void {
    const isPausing = this.#attached === undefined && this.#planned !== undefined
    if (!this.#isStopped && this.#attempt === undefined && !isPausing)
      this.#dial(this.route.next(this.address), reason)
  }

  /** See `SessionStream.stay`. */
  stay(): void {
    if (this.#attached !== undefined && this.#attempt?.reason === 'silence') this.#abandonAttempt()
  }

  /** The session has made a request, so it is worth moving to the leader. */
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

  /** Leaves all nodes, until `findNode` is called. */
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
    // The requests that it has just sent again don't count.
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

  /** Only the keeper's own session may bring its route to another cluster. */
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
