import type {
  AttachResponse,
  ClaimNotice,
  ClientHello,
  NumberedReply,
  NumberedRequest,
  SessionEndReason,
  Welcome,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { Outbox } from '../connection/outbox.js'
import type { Route } from '../connection/route.js'
import type { RefusedError } from '../errors.js'
import type { Problem, ReaderPorts, RenewalChannel } from '../ports.js'
import type { WaitingLease } from '../renewal/waiting-leases.js'
import type { AttemptTimeout } from './dialling/attempt-timeout.js'
import { Dialer, type DialerListener } from './dialling/dialer.js'
import type { DialReason } from './dialling/next-dial.js'

/** The session that uses the stream. Any of these callbacks may stop the stream. */
export interface StreamListener {
  /** Keeps the session alive while it waits for a welcome. */
  readonly renewer?: WaitingLease | undefined
  /** True if this session only borrows a keeper's route, as an escrow does. */
  readonly isGuest?: boolean
  /** Returns the first frame for a node. It is called just before that frame is sent. */
  hello(): ClientHello
  /** Called when a node is attached. The session must resend its unanswered requests. */
  onWelcome(welcome: Welcome, helloSentMs: number): void
  /** Called when the attached node is lost. The stream then looks for another. */
  onDetached?(address: string, problem: Problem): void
  onReplies(replies: readonly NumberedReply[]): void
  onNotices?(notices: readonly ClaimNotice[]): void
  /** Called when a node refuses the hello, or ends the stream with a refusal. */
  onRefused(refusal: RefusedError): void
  onSessionEnded(reason: SessionEndReason): void
}

/** Carries the requests and replies of one session, over whichever link its `Dialer` has attached. */
export class SessionStream implements DialerListener {
  readonly #listener: StreamListener
  readonly #dialer: Dialer
  readonly #outbox: Outbox

  constructor(ports: ReaderPorts, route: Route, listener: StreamListener, attemptTimeout: AttemptTimeout) {
    this.#listener = listener
    this.#dialer = new Dialer(ports, route, this, attemptTimeout)
    this.#outbox = new Outbox(ports.clock, (frame) => this.#dialer.link?.send(frame))
  }

  get address(): string | undefined {
    return this.#dialer.address
  }

  get nodeId(): number | undefined {
    return this.#dialer.nodeId
  }

  get renewalChannel(): RenewalChannel | undefined {
    return this.#dialer.link?.renewalChannel?.()
  }

  /**
   * Sends the request at the end of this turn of the event loop. Returns false, and drops it, if no node is
   * attached.
   */
  send(request: NumberedRequest): boolean {
    if (this.#dialer.nodeId === undefined) return false
    this.#outbox.push(request)
    if (request.slot !== 0) this.#dialer.onRequest()
    return true
  }

  findNode(reason: DialReason): void {
    this.#dialer.findNode(reason)
  }

  /**
   * Cancels a move away from a node that seemed dead but has replied. Moving would resend all requests, and
   * make a slow cluster slower.
   */
  stay(): void {
    this.#dialer.stay()
  }

  /** Leaves the attached node as if its stream had broken. */
  drop(problem: Problem): void {
    this.#dialer.drop(problem)
  }

  suspend(): void {
    this.#outbox.clear()
    this.#dialer.suspend()
  }

  stop(): void {
    this.#outbox.clear()
    this.#dialer.stop()
  }

  // ---- called by the dialer

  get renewer(): WaitingLease | undefined {
    return this.#listener.renewer
  }

  get isGuest(): boolean {
    return this.#listener.isGuest ?? false
  }

  hello(): ClientHello {
    return this.#listener.hello()
  }

  onAttached(welcome: Welcome, helloSentMs: number): void {
    this.#outbox.clear()
    this.#listener.onWelcome(welcome, helloSentMs)
  }

  onFrame({ sessionEnded, replies, notices }: AttachResponse): void {
    if (sessionEnded !== undefined) this.#listener.onSessionEnded(sessionEnded.reason)
    if (replies.length > 0 && !this.#dialer.isStopped) this.#listener.onReplies(replies)
    if (notices.length > 0 && !this.#dialer.isStopped) this.#listener.onNotices?.(notices)
  }

  onDetached(address: string, problem: Problem): void {
    this.#outbox.clear()
    this.#listener.onDetached?.(address, problem)
  }

  onRefused(refusal: RefusedError): void {
    this.#listener.onRefused(refusal)
  }
}
