import { type Linked, LinkedList } from '../../collections/linked-list.js'
import type { Clock, Timer } from '../../platform/clock.js'
import type {
  AcquireRequest,
  NumberedReply,
  NumberedRequest,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { type Operation, type OperationResponse, operationTraitsOf } from '../../protocol/operations.js'
import { type LockkeeperError, RefusedError } from '../errors.js'
import type { WantedClaim } from '../handles/claim-purpose.js'
import { type OnLimit, UNNUMBERED } from '../handles/operations.js'
import { isSessionOver, isTransient, toRefusedError } from '../refusals.js'
import { PostponedRequests } from './postponed-requests.js'
import { RequestSlots } from './slots.js'

function isRelease({ $case }: Operation): boolean {
  return $case === 'release' || $case === 'finish'
}

/** Exactly one of `onResult` and `onFailed` is called, once. */
export interface ReplyHandlers {
  readonly onResult: (result: OperationResponse) => void
  readonly onFailed: (error: LockkeeperError) => void
  /** Set if the request asks for a claim. */
  readonly claim?: WantedClaim
}

export interface QueuedClaim {
  readonly claim: AcquireRequest
  readonly sinceMs: number
  /** The transient refusal that keeps the acquire out of the queue, if any. */
  readonly refusal: RefusedError | undefined
  isWaiting(): boolean
}

/** A request in progress, until all its replies have arrived. */
export interface Pending extends Linked<Pending> {
  readonly slot: number
  readonly seq: number
  readonly operation: Operation
  /** Undefined once nobody waits for the outcome. */
  handlers: ReplyHandlers | undefined
  /** When to give up by our own clock, in case the cluster does not reply. */
  readonly limitMs: number
  readonly onLimit: OnLimit | undefined
  /** The last transient refusal of this request. */
  refusal: RefusedError | undefined
  /** When the request was last resent after a refusal. */
  sentMs: number
  /** When the request was made, if it is an acquire; otherwise 0. */
  readonly sinceMs: number
  onRemoved: (() => void)[] | undefined
  isHeldBack: boolean
  isSent: boolean
  isAnswered: boolean
  cancel: 'none' | 'sent' | 'answered'
}

export interface Sender {
  /** Returns false if no node is attached: the request then waits for `resend`. */
  send(request: NumberedRequest): boolean
  /**
   * Looks for another node. While refusals continue, it is called at growing intervals, because each move
   * writes to the log and resends all requests.
   */
  findNode(): void
}

/**
 * Acquires are refused at this many requests in progress, so that the rest of the session's 65,537 slots are
 * left for releases.
 */
const ACQUIRES_MAX = 64_512
const NEVER = Number.POSITIVE_INFINITY
const CANCEL: Operation = { $case: 'cancel', value: UNNUMBERED }
const RELEASED: OperationResponse = { $case: 'release', value: {} }
/** If a request times out this soon after it was resent, its last refusal is still given as the reason. */
const ROUND_TRIP_MS = 250
/**
 * The least time between checks of the client's time limits. Coarse checks suffice, because the cluster
 * enforces wait limits itself.
 */
const CHECK_LIMITS_MS = 50

/**
 * Resends the requests of one session with the same slot and seq until they are answered (P5). A slot is
 * reused only when its request and any cancellation are answered, so a late copy cannot affect a later
 * request.
 */
export class SessionRequests {
  readonly #clock: Clock
  readonly #sender: Sender
  readonly #slots = new RequestSlots()
  /** The requests in the order of sending, so that resending keeps their order in the queues. */
  readonly #pending = new LinkedList<Pending>()
  readonly #bySlot: (Pending | undefined)[] = []
  readonly #postponed: PostponedRequests<Pending>
  #limitsTimer: Timer | undefined
  #nextLimitMs = NEVER

  constructor(clock: Clock, random: () => number, sender: Sender) {
    this.#clock = clock
    this.#sender = sender
    this.#postponed = new PostponedRequests(clock, random, {
      send: (pending) => this.#send(pending),
      findNode: () => sender.findNode(),
    })
  }

  get isEmpty(): boolean {
    return this.#pending.size === 0
  }

  /** True if any request awaits a reply. Postponed requests do not count. */
  get isWaiting(): boolean {
    return this.#pending.size > this.#postponed.size
  }

  /**
   * @param onLimit called at `limitMs` if there is no result by then; perhaps repeatedly, unless it cancels
   * the request
   * @param after holds the request back until it resolves
   * @throws RefusedError `LIMIT` for an acquire that would leave too little room for releases
   */
  submit(
    operation: Operation,
    handlers: ReplyHandlers,
    limitMs = NEVER,
    onLimit?: OnLimit,
    after?: Promise<unknown>,
  ): Pending {
    if (this.#pending.size >= ACQUIRES_MAX && isAcquire(operation)) throw tooMany()
    const { slot, seq } = this.#slots.take()
    const pending: Pending = {
      slot,
      seq,
      operation,
      handlers,
      limitMs,
      onLimit,
      refusal: undefined,
      sentMs: 0,
      sinceMs: operation.$case === 'acquire' ? this.#clock.nowMs() : 0,
      onRemoved: undefined,
      isHeldBack: after !== undefined,
      isSent: false,
      isAnswered: false,
      cancel: 'none',
      previous: undefined,
      next: undefined,
    }
    this.#pending.append(pending)
    this.#bySlot[slot] = pending
    this.#send(pending)
    void after?.then(() => {
      pending.isHeldBack = false
      if (this.#pending.has(pending)) this.#send(pending)
    })
    if (limitMs < this.#nextLimitMs) this.#checkLimitsAt(limitMs)
    return pending
  }

  /**
   * Cancels an acquire. Its handlers are not called, and the cluster releases the claim if it was already
   * granted.
   */
  cancel(pending: Pending): void {
    if (pending.handlers === undefined) return
    pending.handlers = undefined
    if (pending.isSent) {
      pending.cancel = 'sent'
      this.#sender.send({ slot: pending.slot, seq: pending.seq, operation: CANCEL })
      this.#postponed.hurry(pending)
    } else this.#forget(pending)
  }

  /** Handles a reply, and ignores duplicates. Returns the refusal if it says that the session is over. */
  onReply({ slot, seq, result }: NumberedReply): RefusedError | undefined {
    const pending = this.#bySlot[slot]
    if (pending === undefined || pending.seq !== seq || result === undefined) return undefined
    if (result.$case !== 'refusal') {
      if (pending.refusal !== undefined && result.$case !== 'cancel') this.#postponed.onAccepted()
      this.#accept(pending, result)
      return undefined
    }
    const refusal = toRefusedError(result.value)
    if (isSessionOver(refusal)) return refusal
    if (isTransient(refusal)) {
      pending.refusal = refusal
      this.#postponed.add(pending, result.value.onEveryNode === true && pending.cancel === 'none')
    } else this.#refuse(pending, refusal)
    return undefined
  }

  /**
   * Resolves when all current requests that match `isWanted` have ended. Returns undefined if none matches.
   */
  answered(isWanted: (operation: Operation, isAwaited: boolean) => boolean): Promise<unknown> | undefined {
    const wanted = [...this.#pending].filter(({ operation, handlers }) =>
      isWanted(operation, handlers !== undefined),
    )
    return wanted.length === 0 ? undefined : Promise.all(wanted.map((pending) => this.removal(pending)))
  }

  /** Resolves when the request has ended. Returns undefined if it already has. */
  removal(pending: Pending): Promise<void> | undefined {
    if (!this.#pending.has(pending)) return undefined
    return new Promise((resolve) => {
      pending.onRemoved = [...(pending.onRemoved ?? []), resolve]
    })
  }

  /** The acquires for which a caller waits, the oldest first. */
  *queuedClaims(): Generator<QueuedClaim, void> {
    for (const pending of this.#pending) {
      const { operation, sinceMs } = pending
      const isWaiting = (): boolean => pending.handlers !== undefined && this.#pending.has(pending)
      if (operation.$case === 'acquire' && isWaiting())
        yield {
          claim: operation.value,
          sinceMs,
          isWaiting,
          refusal: this.#postponed.has(pending) ? pending.refusal : undefined,
        }
    }
  }

  /** Sends all requests again, after the session has attached to a node. */
  resend(): void {
    this.#postponed.clear()
    for (const pending of [...this.#pending]) this.#send(pending)
  }

  /**
   * Fails all requests with `error`. If `error` is undefined, they all get the response of a successful
   * release.
   */
  finish(error: LockkeeperError | undefined): void {
    this.#postponed.stop()
    this.#limitsTimer?.cancel()
    const unfinished = [...this.#pending]
    for (const pending of unfinished) this.#remove(pending)
    for (const { handlers } of unfinished) {
      if (error === undefined) handlers?.onResult(RELEASED)
      else handlers?.onFailed(error)
    }
  }

  /**
   * Fails and cancels all acquires. Afterwards only the cancellations are resent, because the acquires
   * themselves may be overloading the nodes.
   */
  withdrawAcquires(error: LockkeeperError): void {
    for (const pending of [...this.#pending]) {
      if (!isAcquire(pending.operation) || !this.#pending.has(pending)) continue
      const { handlers } = pending
      pending.isAnswered = true
      this.cancel(pending)
      if (pending.cancel === 'answered') this.#forget(pending)
      handlers?.onFailed(error)
    }
  }

  /** Ends all requests but the releases and cancellations, without cancelling them in the cluster. */
  failAllButReleases(error: LockkeeperError): void {
    for (const pending of [...this.#pending]) {
      if (isRelease(pending.operation) || pending.cancel === 'sent') continue
      this.#remove(pending)
      pending.handlers?.onFailed(error)
    }
  }

  /** Cancels the waiting claims that are not spared, and fails each caller with a new error. */
  cancelClaims(newError: () => LockkeeperError, isSpared?: (claim: WantedClaim) => boolean): void {
    for (const pending of [...this.#pending]) {
      const { handlers } = pending
      if (handlers?.claim === undefined || isSpared?.(handlers.claim)) continue
      this.cancel(pending)
      handlers.onFailed(newError())
    }
  }

  #send(pending: Pending): void {
    if (pending.isHeldBack) return
    const { slot, seq, operation } = pending
    if (pending.refusal !== undefined) pending.sentMs = this.#clock.nowMs()
    if (!pending.isAnswered) pending.isSent = this.#sender.send({ slot, seq, operation }) || pending.isSent
    if (pending.cancel === 'sent') this.#sender.send({ slot, seq, operation: CANCEL })
  }

  #accept(pending: Pending, result: OperationResponse): void {
    if (result.$case === 'cancel') {
      pending.cancel = 'answered'
    } else {
      pending.isAnswered = true
      this.#takeHandlers(pending)?.onResult(result)
    }
    this.#forgetIfAnswered(pending)
  }

  /**
   * Handles a final refusal. The first one answers the request, and a second one answers its cancellation.
   */
  #refuse(pending: Pending, refusal: RefusedError): void {
    if (pending.isAnswered) pending.cancel = 'answered'
    pending.isAnswered = true
    this.#takeHandlers(pending)?.onFailed(refusal)
    this.#forgetIfAnswered(pending)
  }

  #takeHandlers(pending: Pending): ReplyHandlers | undefined {
    const { handlers } = pending
    pending.handlers = undefined
    return handlers
  }

  #forgetIfAnswered(pending: Pending): void {
    if (pending.isAnswered && pending.cancel !== 'sent') this.#forget(pending)
  }

  #forget(pending: Pending): void {
    this.#remove(pending)
    this.#slots.give(pending.slot)
  }

  /** The request may be gone already, because a handler can close the session. */
  #remove(pending: Pending): void {
    if (!this.#pending.has(pending)) return
    this.#pending.remove(pending)
    this.#bySlot[pending.slot] = undefined
    this.#postponed.delete(pending)
    if (pending.onRemoved !== undefined) for (const action of pending.onRemoved) action()
  }

  #checkLimitsAt(atMs: number): void {
    this.#limitsTimer?.cancel()
    this.#nextLimitMs = atMs
    const delayMs = Math.max(0, atMs - this.#clock.nowMs())
    this.#limitsTimer = this.#clock.after(delayMs, () => this.#checkLimits(), true)
  }

  #checkLimits(): void {
    const nowMs = this.#clock.nowMs()
    const unfinished = [...this.#pending].filter((pending) => pending.handlers !== undefined)
    for (const pending of unfinished) {
      if (pending.limitMs > nowMs) continue
      const isRefused = this.#postponed.has(pending) || nowMs - pending.sentMs <= ROUND_TRIP_MS
      pending.onLimit?.(isRefused ? pending.refusal : undefined)
    }
    const nextMs = unfinished.reduce(
      (least, { limitMs }) => (limitMs > nowMs ? Math.min(least, limitMs) : least),
      NEVER,
    )
    this.#nextLimitMs = NEVER
    if (nextMs !== NEVER) this.#checkLimitsAt(Math.max(nextMs, nowMs + CHECK_LIMITS_MS))
  }
}

function isAcquire(operation: Operation): boolean {
  return operationTraitsOf(operation).nameCount(operation.value) > 0
}

function tooMany(): RefusedError {
  const limit = `one session may have ${ACQUIRES_MAX} requests in progress`
  return new RefusedError('LIMIT', `${limit}; open another session with connect(), or try again later`)
}
