import type { Timer } from '../../../platform/clock.js'
import type { AttachResponse, ClientHello, Welcome } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { identityIn, identityOf, otherCluster, wrongCluster } from '../../connection/cluster-identity.js'
import type { Route } from '../../connection/route.js'
import { NoReplyError, RefusedError, UnreachableError } from '../../errors.js'
import type { Link, Problem, ReaderPorts, RenewalChannel } from '../../ports.js'
import { isSessionOver, isTransient } from '../../refusals.js'
import type { WaitingLease } from '../../renewal/waiting-leases.js'
import type { AttemptTimeout } from './attempt-timeout.js'
import { HelloQueue, type HelloTurn } from './hello-queue.js'
import type { DialReason } from './next-dial.js'
import { addressesToAsk, findRival, foundingOf } from './rival-check.js'

/**
 * The states of a dial. Each may also become `over`.
 *
 * | state      | the dial                                               | may become                     |
 * | ---------- | ------------------------------------------------------ | ------------------------------ |
 * | `queued`   | waits for its turn in the `HelloQueue`                 | `greeting`                     |
 * | `greeting` | has sent its hello                                     | `late`, `checking`, `attached` |
 * | `late`     | has timed out, but still accepts a welcome             | `checking`, `attached`         |
 * | `checking` | verifies the node's cluster, or waits for the old node | `attached`                     |
 * | `attached` | carries the session's stream                           |                                |
 */
export type DialState = 'queued' | 'greeting' | 'late' | 'checking' | 'attached' | 'over'

export interface DialOwner {
  readonly ports: ReaderPorts
  readonly route: Route
  readonly attemptTimeout: AttemptTimeout
  hello(): ClientHello
  /** Returns the timeout for a welcome from this address, in ms. */
  limitAt(address: string): number
  /** Called when no welcome has arrived in time. The owner must call `keepLate` or `fail` on the dial. */
  onTimeout(dial: SessionDial, limitMs: number, problem: Problem): void
  /** Called when a dial that has timed out gets its welcome after all. It then replaces any other attempt. */
  onReturned(dial: SessionDial): void
  /** Called when a dial fails, unless its state was `attached` or `late`. */
  onFailed(dial: SessionDial, problem: Problem): void
  onWelcome(dial: SessionDial, welcome: Welcome, turn: EndedTurn): void
  onFrame(dial: SessionDial, frame: AttachResponse): void
  onBroken(dial: SessionDial, problem: Problem): void
}

export interface EndedTurn {
  /** True if any session has had to wait in the dial's `HelloQueue`. */
  readonly wasCrowded: boolean
  readonly channel: RenewalChannel | undefined
}

/** A welcome that takes this long suggests slow disks. */
const SLOW_WELCOME_MS = 1_000
/**
 * How long to wait for the old node's reply after the new node's welcome, since both may follow the same
 * commit.
 */
const MOMENT_MS = 50

/** One attempt to attach at one address. If it succeeds, it goes on to carry the session's stream. */
export class SessionDial implements HelloTurn {
  previous: HelloTurn | undefined
  next: HelloTurn | undefined
  readonly address: string
  readonly reason: DialReason
  readonly lease: WaitingLease | undefined
  readonly identity: string
  readonly #owner: DialOwner
  #state: DialState = 'queued'
  /** Defined while the dial waits in the queue or occupies one of its slots. */
  #queue: HelloQueue | undefined
  #link: Link | undefined
  #timer: Timer | undefined
  #hello: { readonly sentMs: number; readonly isOpening: boolean } | undefined
  #heldBack: AttachResponse[] | undefined

  constructor(
    owner: DialOwner,
    address: string,
    reason: DialReason,
    turn: Pick<HelloTurn, 'lease' | 'identity'>,
  ) {
    this.#owner = owner
    this.address = address
    this.reason = reason
    this.lease = turn.lease
    this.identity = turn.identity
  }

  get state(): DialState {
    return this.#state
  }

  get link(): Link {
    return this.#link!
  }

  get helloSentMs(): number {
    return this.#hello!.sentMs
  }

  get isOpening(): boolean {
    return this.#hello!.isOpening
  }

  begin(): void {
    this.#queue = HelloQueue.at(this.#owner.ports.clock, this.address)
    this.#queue.enter(this)
  }

  /** Sends the hello. The `HelloQueue` calls this when it has room. */
  start(): void {
    const owner = this.#owner
    const { clock, connector } = owner.ports
    const sentMs = clock.nowMs()
    this.#state = 'greeting'
    this.#link = connector.attach(this.address, {
      onFrame: (frame) => this.#onFrame(frame),
      onClosed: (problem) => this.#onClosed(problem),
    })
    this.#limit(owner.limitAt(this.address))
    const hello = owner.hello()
    const isOpening = hello.session?.id === 0
    this.#hello = { sentMs, isOpening }
    const clusterId = hello.clusterId || (owner.route.expectedAt(this.address)?.clusterId ?? '')
    const founding = isOpening ? {} : foundingOf(owner.route)
    this.#link.send({ hello: { ...hello, clusterId, ...founding }, requests: [] })
  }

  /** Leaves the queue, but still accepts a welcome for another `forMs`. */
  keepLate(forMs: number): void {
    this.#state = 'late'
    this.#timer = this.#owner.ports.clock.after(forMs, () => this.close())
    this.#leaveQueue()
  }

  /** Ends the dial, and notifies the owner unless the state was `late` or `over`. */
  fail(problem: Problem): void {
    const state = this.#state
    this.close()
    if (state === 'attached') this.#owner.onBroken(this, problem)
    else if (state !== 'late' && state !== 'over') this.#owner.onFailed(this, problem)
  }

  /** Ends the dial without notifying the owner. */
  close(): void {
    if (this.#state === 'over') return
    this.#state = 'over'
    this.#timer?.cancel()
    this.#link?.close()
    this.#leaveQueue()
  }

  #limit(limitMs: number): void {
    this.#timer = this.#owner.ports.clock.after(limitMs, () => {
      const problem = new NoReplyError(`no reply within ${Math.round(limitMs)} ms`)
      this.#queue?.failWaiting(problem)
      if (this.#state === 'greeting') this.#owner.onTimeout(this, limitMs, problem)
    })
  }

  #onFrame(frame: AttachResponse): void {
    if (this.#state === 'attached') this.#owner.onFrame(this, frame)
    else if (this.#state === 'checking') this.#heldBack!.push(frame)
    else if (frame.welcome !== undefined && this.#state !== 'over') this.#onWelcome(frame, frame.welcome)
  }

  /**
   * Attaches, unless a learned address leads to the wrong cluster, or a new session finds two clusters of the
   * same name: see `rival-check.ts`.
   */
  #onWelcome(frame: AttachResponse, welcome: Welcome): void {
    const { ports, route, attemptTimeout } = this.#owner
    const stranger = otherCluster(route.expectedAt(this.address), identityOf(welcome))
    if (stranger !== undefined) return this.fail(stranger)
    if (this.#state === 'late') this.#owner.onReturned(this)
    else if (this.reason === 'silence') return this.#attachUnlessAnswered(frame, welcome)
    const others = this.isOpening ? addressesToAsk(welcome, this.address, route) : []
    if (others.length === 0) return this.#attach(welcome, [frame])
    const frames = this.#beginCheck([frame])
    void findRival(ports.connector, welcome, others, attemptTimeout.firstMs).then((problem) => {
      if (this.#state !== 'checking') return
      if (problem === undefined) this.#attach(welcome, frames)
      else this.fail(problem)
    })
  }

  /**
   * Attaches. After a slow welcome, it first waits briefly for the old node, whose reply cancels this dial:
   * the disks were slow, not the node, and moving would add writes.
   */
  #attachUnlessAnswered(frame: AttachResponse, welcome: Welcome): void {
    const { clock } = this.#owner.ports
    if (clock.nowMs() - this.helloSentMs < SLOW_WELCOME_MS) return this.#attach(welcome, [frame])
    const frames = this.#beginCheck([frame])
    this.#timer = clock.after(MOMENT_MS, () => this.#attach(welcome, frames))
  }

  /**
   * Handles the end of the stream. A final refusal at a learned address may come from another cluster, so it
   * counts only after a check of the node's status.
   */
  #onClosed(problem: Problem): void {
    const { ports, route } = this.#owner
    const expected = this.#state === 'greeting' ? route.expectedAt(this.address) : undefined
    if (expected === undefined || !(problem instanceof RefusedError) || isTransient(problem))
      return this.fail(problem)
    if (problem.code === 'WRONG_CLUSTER') return this.fail(wrongCluster(expected, problem))
    // Skip the check, because the node would refuse the status call too.
    if (problem.code === 'UNAUTHENTICATED') return this.fail(problem)
    this.#beginCheck([])
    void identityIn(ports.connector.call(this.address, 'getStatus', {}, this.#owner.limitAt(this.address)))
      .then(
        (found) => (found === undefined ? unproven(problem) : (otherCluster(expected, found) ?? problem)),
        (failure: Problem) => failure,
      )
      .then((verdict) => this.fail(verdict))
  }

  #beginCheck(frames: AttachResponse[]): AttachResponse[] {
    this.#state = 'checking'
    this.#timer?.cancel()
    this.#heldBack = frames
    return frames
  }

  #attach(welcome: Welcome, frames: readonly AttachResponse[]): void {
    this.#state = 'attached'
    this.#timer?.cancel()
    this.#timer = this.#heldBack = undefined
    const turn = { wasCrowded: this.#queue?.isCrowded ?? false, channel: this.link.renewalChannel?.() }
    this.#leaveQueue(turn.channel)
    this.#owner.onWelcome(this, welcome, turn)
    for (const frame of frames) if (this.state === 'attached') this.#owner.onFrame(this, frame)
  }

  #leaveQueue(channel?: RenewalChannel): void {
    this.#queue?.leave(this, channel)
    this.#queue = undefined
  }
}

/**
 * Makes a "session is over" refusal retryable. It is used when the node also refuses `GetStatus`, and so may
 * belong to another cluster.
 */
function unproven(refusal: RefusedError): Problem {
  if (!isSessionOver(refusal)) return refusal
  const who = 'a node of an unknown cluster refuses at this learned address'
  return new UnreachableError(`${who} (${refusal.message}), and gives no status`)
}
