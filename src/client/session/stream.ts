import { backoffMs } from '../../platform/backoff.js'
import type { Timer } from '../../platform/clock.js'
import type {
  AttachResponse,
  ClaimNotice,
  ClientHello,
  NumberedReply,
  NumberedRequest,
  SessionEndReason,
  Topology,
  Welcome,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { NoReplyError, RefusedError } from '../errors.js'
import type { Link, Problem, ReaderPorts, RenewalChannel } from '../ports.js'
import type { WaitingLease } from '../renewal/waiting-leases.js'
import { HelloQueue, type HelloTurn } from './hello-queue.js'
import { Outbox } from './outbox.js'
import { addressesToAsk, findRival, foundingOf } from './rival-check.js'
import type { Route } from './route.js'

/** The session that uses the stream. It may stop the stream from within any of these. */
export interface StreamListener {
  /** Keeps the session alive while it waits for a welcome. */
  readonly renewer?: WaitingLease | undefined
  /** The first frame to a node, made at the moment it is sent. */
  hello(): ClientHello
  /** Attached. Whatever was sent before and not answered must be sent again. */
  onWelcome(welcome: Welcome, helloSentMs: number): void
  /** No node is attached now; the stream looks for another. */
  onDetached?(address: string, problem: Problem): void
  onReplies(replies: readonly NumberedReply[]): void
  onNotices?(notices: readonly ClaimNotice[]): void
  /** A node refused the hello, or ended the stream with a refusal. */
  onRefused(refusal: RefusedError): void
  onSessionEnded(reason: SessionEndReason): void
}

interface LinkAttempt {
  readonly link: Link
  readonly address: string
  readonly helloSentMs: number
}

interface StreamTurn extends HelloTurn {
  readonly queue: HelloQueue
  /** Taken because the attached node did not reply. */
  readonly isForSilence: boolean
}

/** A connection that has yet to be welcomed. */
interface Attempt extends LinkAttempt {
  /** Dropped with the welcome: the handlers of the link keep the attempt for as long as the session lives. */
  timeout: Timer | undefined
  /** Its hello asks for a new session. */
  readonly isOpening: boolean
  /** The welcome and the frames after it, while other nodes are asked about this one. */
  heldBack?: AttachResponse[] | undefined
}

interface AttachedLink extends LinkAttempt {
  readonly nodeId: number
  readonly sinceMs: number
}

/**
 * How long a node may take to send its welcome. Four times as long each time that this node took longer, up to `maxMs`:
 * when thousands of clients look for a node at the same time, it would otherwise work for those that have just given up,
 * and hardly any would be attached.
 */
export interface AttemptTimeout {
  readonly firstMs: number
  readonly maxMs: number
}

/** Several nodes can be tried before the session expires. */
export function attemptTimeout(ttlMs: number, connectTimeoutMs: number): AttemptTimeout {
  const firstMs = Math.min(2_000, Math.max(200, ttlMs / 5), connectTimeoutMs / 2)
  return { firstMs, maxMs: Math.max(firstMs, ttlMs / 2) }
}

/** After a stream that lasted this long, the next attempt need not wait for earlier failures. */
const STEADY_MS = 1_000
const RETRY_FIRST_MS = 20
const RETRY_MAX_MS = 500
const MOVE_FIRST_MS = 50
const MOVE_MAX_MS = 10_000
/** How long a node may know no leader before another node is tried. An election takes less. */
const LEADERLESS_MS = 1_000

/**
 * Keeps one session attached to some node, by preference the leader. It stays attached to the old node until the new one has sent its
 * welcome: a move interrupts nothing.
 *
 * Moves can't go in circles: a leader that could not be reached is not tried again until another one is named, and each move waits longer
 * than the one before it, until the stream has lasted ten seconds.
 */
export class SessionStream {
  readonly #ports: ReaderPorts
  readonly #route: Route
  readonly #listener: StreamListener
  readonly #attemptTimeout: AttemptTimeout
  readonly #outbox: Outbox
  #attached: AttachedLink | undefined
  /** From the choice of an address until the end of the attempt there. */
  #turn: StreamTurn | undefined
  #attempt: Attempt | undefined
  /** The oldest hello for a new session that has timed out. On slow disks, its welcome comes before that of any later one. */
  #overdue: Attempt | undefined
  #retry: Timer | undefined
  #move: Timer | undefined
  #failures = 0
  /** Attempts that took too long, by address, since the last change of the attached node. */
  #timeouts: Map<string, number> | undefined
  #moves = 0
  /** The leader that was tried last, until it sends a welcome. */
  #triedLeader = 0
  /** It was welcomed among many, and has made no request since. Only requests are faster at the leader, so it stays where it is. */
  #isResting = false
  /** See `HelloTurn`. */
  #identity = ''
  #isStopped = false

  constructor(ports: ReaderPorts, route: Route, listener: StreamListener, attemptTimeout: AttemptTimeout) {
    this.#ports = ports
    this.#route = route
    this.#listener = listener
    this.#attemptTimeout = attemptTimeout
    this.#outbox = new Outbox(ports.clock, (frame) => this.#attached?.link.send(frame))
  }

  get address(): string | undefined {
    return this.#attached?.address
  }

  get nodeId(): number | undefined {
    return this.#attached?.nodeId
  }

  get renewalChannel(): RenewalChannel | undefined {
    return this.#attached?.link.renewalChannel?.()
  }

  /** Sends at the end of this turn, if attached. Returns whether it is attached. */
  send(request: NumberedRequest): boolean {
    if (this.#attached === undefined) return false
    this.#outbox.push(request)
    if (this.#isResting && request.slot !== 0) {
      this.#isResting = false
      this.#learn(this.#route.topology)
    }
    return true
  }

  /** Looks for another node, and keeps the attached one until then. Has no effect while that is in progress. */
  findNode(isForSilence = false): void {
    if (this.#isStopped || (this.#turn ?? this.#attempt ?? this.#retry) !== undefined) return
    this.#connect(this.#route.next(this.#attached?.address), isForSilence)
  }

  /**
   * The attached node has replied after all: an attempt that was made because it had not is given up. A move would send everything in
   * progress again just before it is answered, and make a slow cluster slower.
   */
  stay(): void {
    if (this.#attached !== undefined && this.#turn?.isForSilence) this.#abandonAttempt()
  }

  /** Leaves the attached node as if its stream had broken. */
  drop(problem: Problem): void {
    if (this.#attached !== undefined) this.#broken(this.#attached, problem)
  }

  stop(): void {
    this.#isStopped = true
    this.#retry?.cancel()
    this.#move?.cancel()
    this.#outbox.clear()
    this.#abandonAttempt()
    this.#abandonOverdue()
    this.#attached?.link.close()
    this.#attached = undefined
  }

  #connect(address: string, isForSilence = false): void {
    this.#route.trying(address)
    const queue = HelloQueue.at(this.#ports.clock, address)
    this.#turn = {
      previous: undefined,
      next: undefined,
      queue,
      lease: this.#listener.renewer,
      identity: this.#identity,
      isForSilence,
      start: () => this.#sendHello(address),
      fail: (problem) => this.#attemptFailed(address, problem),
    }
    queue.enter(this.#turn)
  }

  #sendHello(address: string): void {
    const helloSentMs = this.#ports.clock.nowMs()
    const link = this.#ports.connector.attach(address, {
      onFrame: (frame) => this.#check(attempt, frame),
      onClosed: (problem) => this.#closed(attempt, problem),
    })
    const { firstMs, maxMs } = this.#attemptTimeout
    const timeouts = this.#timeouts?.get(address) ?? 0
    const timeoutMs = Math.min(maxMs, firstMs * 4 ** timeouts)
    const timeout = this.#ports.clock.after(timeoutMs, () => {
      this.#timeouts ??= new Map()
      this.#timeouts.set(address, timeouts + 1)
      const problem = new NoReplyError(`no reply within ${Math.round(timeoutMs)} ms`)
      this.#turn?.queue.failWaiting(problem)
      if (attempt !== this.#attempt) return
      if (attempt.isOpening && timeoutMs < maxMs) this.#keepOverdue(attempt, maxMs - timeoutMs)
      this.#attemptFailed(address, problem)
    })
    const hello = this.#listener.hello()
    const attempt: Attempt = {
      link,
      address,
      helloSentMs,
      timeout,
      isOpening: hello.session?.id === 0,
    }
    this.#attempt = attempt
    const foundingId = attempt.isOpening ? {} : foundingOf(this.#route)
    link.send({ hello: { ...hello, ...foundingId }, requests: [] })
  }

  #keepOverdue(attempt: Attempt, forMs: number): void {
    if (this.#overdue !== undefined) return
    this.#attempt = undefined
    this.#overdue = attempt
    attempt.timeout = this.#ports.clock.after(forMs, () => this.#abandonOverdue())
  }

  #returnToOverdue(): void {
    this.#abandonAttempt()
    this.#retry?.cancel()
    this.#attempt = this.#overdue
    this.#retry = this.#overdue = undefined
  }

  /** Passes a frame on, unless it opens a session on a node that may be a second cluster: see `rival-check.ts`. */
  #check(attempt: Attempt, frame: AttachResponse): void {
    if (attempt.heldBack !== undefined) return void attempt.heldBack.push(frame)
    const { welcome } = frame
    if (welcome === undefined || !attempt.isOpening) return this.#receive(attempt, frame)
    if (attempt === this.#overdue) this.#returnToOverdue()
    const others = addressesToAsk(welcome, attempt.address, this.#route)
    if (others.length === 0) return this.#receive(attempt, frame)
    const frames = [frame]
    attempt.heldBack = frames
    attempt.timeout?.cancel()
    void findRival(this.#ports.connector, welcome, others, this.#attemptTimeout.firstMs).then((problem) => {
      if (attempt !== this.#attempt) return
      attempt.heldBack = undefined
      if (problem !== undefined) return this.#closed(attempt, problem)
      for (const each of frames) this.#receive(attempt, each)
    })
  }

  #receive(from: LinkAttempt, frame: AttachResponse): void {
    const { welcome, sessionEnded, replies, notices, topology } = frame
    if (from === this.#attempt && welcome !== undefined) this.#welcomed(this.#attempt, welcome)
    if (from.link !== this.#attached?.link) return
    if (sessionEnded !== undefined) this.#listener.onSessionEnded(sessionEnded.reason)
    if (replies.length > 0 && !this.#isStopped) this.#listener.onReplies(replies)
    if (notices.length > 0 && !this.#isStopped) this.#listener.onNotices?.(notices)
    if (topology !== undefined && !this.#isStopped) this.#learn(topology)
  }

  #welcomed(attempt: Attempt, welcome: Welcome): void {
    const { link, address, helloSentMs } = attempt
    const { nodeId, topology } = welcome
    attempt.timeout?.cancel()
    attempt.timeout = undefined
    this.#timeouts = undefined
    this.#attempt = undefined
    this.#abandonOverdue()
    const isCrowded = this.#turn?.queue.isCrowded ?? false
    const channel = link.renewalChannel?.()
    this.#leaveTurn(channel)
    this.#identity = `${welcome.clusterId} ${topology?.foundingId} ${channel?.credential}`
    this.#isResting = false
    this.#attached?.link.close()
    this.#outbox.clear()
    this.#attached = { link, address, helloSentMs, nodeId, sinceMs: this.#ports.clock.nowMs() }
    this.#route.onReached(address)
    if (nodeId === this.#triedLeader) this.#triedLeader = 0
    this.#listener.onWelcome(welcome, helloSentMs)
    // The requests that it has just sent again don't count.
    this.#isResting = isCrowded
    if (topology !== undefined && this.#attached?.link === link) this.#learn(topology)
  }

  #closed(from: LinkAttempt, problem: Problem): void {
    if (from === this.#attempt) this.#attemptFailed(from.address, problem)
    else if (from === this.#overdue) this.#abandonOverdue()
    else if (this.#attached?.link === from.link) this.#broken(this.#attached, problem)
  }

  #attemptFailed(address: string, problem: Problem): void {
    this.#abandonAttempt()
    this.#failed(address, problem)
  }

  #broken(attached: AttachedLink, problem: Problem): void {
    if (this.#ports.clock.nowMs() - attached.sinceMs >= STEADY_MS) this.#failures = 0
    attached.link.close()
    this.#attached = undefined
    this.#timeouts = undefined
    this.#move?.cancel()
    this.#outbox.clear()
    this.#listener.onDetached?.(attached.address, problem)
    this.#failed(attached.address, problem)
  }

  #failed(address: string, problem: Problem): void {
    if (this.#isStopped) return
    this.#route.onFailed(address, problem)
    if (problem instanceof RefusedError) this.#listener.onRefused(problem)
    if (this.#isStopped || this.#attached !== undefined || this.#turn !== undefined) return
    const pauseMs = backoffMs(this.#failures++, RETRY_FIRST_MS, RETRY_MAX_MS, this.#ports.random)
    this.#retry = this.#ports.clock.after(pauseMs, () => {
      this.#retry = undefined
      this.findNode()
    })
  }

  /** Moves to the leader; and leaves a node that knows none for too long, for it may be cut off from its cluster. */
  #learn(topology: Topology): void {
    this.#route.learn(topology, this.address)
    this.#move?.cancel()
    const { leaderId } = topology
    if (leaderId === 0 || leaderId === this.#attached?.nodeId) this.#triedLeader = 0
    if (leaderId === this.#attached?.nodeId) return
    if (leaderId === 0) this.#planMove(LEADERLESS_MS, () => this.#leaveLeaderless())
    else if (leaderId !== this.#triedLeader && !this.#isResting)
      this.#planMove(this.#movePauseMs(), () => this.#moveTo(leaderId))
  }

  #planMove(delayMs: number, action: () => void): void {
    this.#move = this.#ports.clock.after(delayMs, action)
  }

  #movePauseMs(): number {
    const attachedMs = this.#ports.clock.nowMs() - (this.#attached?.sinceMs ?? 0)
    if (attachedMs >= MOVE_MAX_MS) this.#moves = 0
    return backoffMs(this.#moves, MOVE_FIRST_MS, MOVE_MAX_MS, this.#ports.random)
  }

  #moveTo(leaderId: number): void {
    const address = this.#route.leaderAddress
    if (address === undefined || this.#turn !== undefined) return
    this.#moves++
    this.#triedLeader = leaderId
    this.#connect(address)
  }

  #leaveLeaderless(): void {
    this.findNode()
    this.#planMove(LEADERLESS_MS, () => this.#leaveLeaderless())
  }

  #abandonAttempt(): void {
    this.#attempt?.timeout?.cancel()
    this.#attempt?.link.close()
    this.#attempt = undefined
    this.#leaveTurn()
  }

  #abandonOverdue(): void {
    this.#overdue?.timeout?.cancel()
    this.#overdue?.link.close()
    this.#overdue = undefined
  }

  #leaveTurn(channel?: RenewalChannel): void {
    this.#turn?.queue.leave(this.#turn, channel)
    this.#turn = undefined
  }
}
