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

/** The session that uses the stream. It may stop the stream from within any of these. */
export interface StreamListener {
  /** Keeps the session alive while it waits for a welcome. */
  readonly renewer?: WaitingLease | undefined
  /** True if it shares the route of a keeper whose own session may be open. */
  readonly isGuest?: boolean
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

  /** Sends at the end of this turn, if attached. Returns whether it is attached. */
  send(request: NumberedRequest): boolean {
    if (this.#dialer.nodeId === undefined) return false
    this.#outbox.push(request)
    if (request.slot !== 0) this.#dialer.onRequest()
    return true
  }

  /** See `Dialer.findNode`. */
  findNode(reason: DialReason): void {
    this.#dialer.findNode(reason)
  }

  /**
   * The attached node has replied after all: an attempt that was made because it had not is given up. A move would send everything in
   * progress again just before it is answered, and make a slow cluster slower.
   */
  stay(): void {
    this.#dialer.stay()
  }

  /** Leaves the attached node as if its stream had broken. */
  drop(problem: Problem): void {
    this.#dialer.drop(problem)
  }

  /** See `Dialer.suspend`. */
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
