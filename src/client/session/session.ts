import type { Clock, Timer } from '../../platform/clock.js'
import { randomKey } from '../../platform/random.js'
import {
  type AcquireRequest,
  type ClaimNotice,
  type ClientHello,
  type NumberedReply,
  type NumberedRequest,
  SessionEndReason,
  type Welcome,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Operation, OperationResponse } from '../../protocol/operations.js'
import { assertFits } from '../connection/outbox.js'
import type { Route } from '../connection/route.js'
import {
  ConnectError,
  KeeperClosedError,
  type LockkeeperError,
  LockLostError,
  RefusedError,
  SessionLostError,
  UnreachableError,
} from '../errors.js'
import type { ReleaseOutcome } from '../handles/held.js'
import type {
  AcquireHandlers,
  HandleClass,
  HandleSession,
  HeldClaim,
  Limit,
  SessionKeeper,
} from '../handles/held-claim.js'
import type { ReleaseEffects } from '../handles/operations.js'
import type { ConnectSettings } from '../options.js'
import { withOutcome } from '../outcome.js'
import type { Ports, Problem } from '../ports.js'
import { isSessionOver, isTransient, toRefusedError } from '../refusals.js'
import { HoldLimits } from '../renewal/hold-limits.js'
import { Lease, type LeaseState } from '../renewal/lease.js'
import { LeaseRenewer } from '../renewal/lease-renewer.js'
import { Doze } from '../shutdown/doze.js'
import type { SessionClosing } from '../shutdown/session-closing.js'
import { SessionShutdown } from '../shutdown/session-shutdown.js'
import { Acquisitions } from './acquisitions.js'
import { attemptTimeout } from './dialling/attempt-timeout.js'
import { expiryReason } from './expiry-reason.js'
import { Handles } from './handles.js'
import { LongWaits } from './long-waits.js'
import { OwnRequests } from './own-requests.js'
import { SessionReleases } from './releases.js'
import { SessionRequests } from './requests.js'
import { StallCover } from './stall-cover.js'
import { SessionStream } from './stream.js'
import { UnansweredStreams } from './unanswered-streams.js'

/**
 * One session with the cluster, from its opening until it is lost or closed. It holds the locks, and is
 * renewed at any reachable node. Requests may be made before it is open.
 */
export class ClientSession implements HandleSession {
  readonly #ports: Ports
  readonly #settings: ConnectSettings
  readonly #route: Route
  readonly #stream: SessionStream
  readonly #requests: SessionRequests
  readonly keeper: SessionKeeper
  readonly #handles = new Handles()
  readonly #releases: SessionReleases
  readonly acquisitions: Acquisitions
  readonly #longWaits: LongWaits
  #openTimeout: Timer | undefined
  readonly opened: Promise<void>
  #settleOpened: { resolve: () => void; reject: (error: LockkeeperError) => void } | undefined
  #id = 0
  #key = 0
  #clusterId = ''
  /** When the first hello with this key was sent. The session cannot have begun earlier. */
  #openSentMs: number | undefined
  #lease: Lease | undefined
  #renewer: LeaseRenewer | undefined
  readonly #unanswered = new UnansweredStreams()
  #stallCover: StallCover | undefined
  #limits: HoldLimits | undefined
  #doze: Doze | undefined
  readonly #own = new OwnRequests()
  #end: LockkeeperError | undefined
  /** True once the cluster has confirmed the close. */
  #isClosed = false
  #shutdown: SessionShutdown | undefined

  constructor(ports: Ports, route: Route, settings: ConnectSettings, keeper: SessionKeeper) {
    this.#ports = ports
    this.#route = route
    this.#settings = settings
    this.keeper = keeper
    this.#stream = new SessionStream(
      ports,
      route,
      this,
      attemptTimeout(settings.ttlMs, settings.connectTimeoutMs),
    )
    this.#requests = new SessionRequests(ports.clock, ports.random, {
      send: (request) => this.#send(request),
      findNode: () => this.#stream.findNode('refusal'),
    })
    this.#releases = new SessionReleases(this, this.#handles, this.#requests)
    this.acquisitions = new Acquisitions(this, this.#handles, this.#requests, this.#releases)
    this.#longWaits = new LongWaits(this, this.#handles, () => this.#requests.queuedClaims())
    this.opened = new Promise((resolve, reject) => {
      this.#settleOpened = { resolve, reject }
    })
    this.opened.catch(() => undefined)
    this.#openTimeout = ports.clock.after(settings.connectTimeoutMs, () => this.#notOpenedInTime())
    this.#stream.findNode('unattached')
  }

  get clock(): Clock {
    return this.#ports.clock
  }

  get id(): number {
    return this.#id
  }

  get ttlMs(): number {
    return this.#lease?.ttlMs ?? this.#settings.ttlMs
  }

  get deadlineInMs(): number {
    return this.#lease === undefined ? 0 : this.#lease.deadlineMs - this.#ports.clock.nowMs()
  }

  get connectTimeoutMs(): number {
    return this.#settings.connectTimeoutMs
  }

  get address(): string | undefined {
    return this.#stream.address
  }

  get nodeId(): number | undefined {
    return this.#stream.nodeId
  }

  get isWaiting(): boolean {
    return this.#requests.isWaiting
  }

  get limits(): HoldLimits {
    this.#limits ??= new HoldLimits(this.clock, (atMs) => {
      this.#lease!.limitMs = atMs
    })
    return this.#limits
  }

  coverStalls(): void {
    if (this.#stallCover !== undefined) return
    const open = {
      session: { id: this.#id, key: this.#key },
      lease: this.#lease!,
      isInUse: () => !this.#handles.isEmpty || this.isWaiting,
    }
    this.#stallCover = new StallCover(this.#ports, this.#route, this.#settings, open, this.keeper.report)
  }

  get isOver(): boolean {
    // `state()` checks the clock, and sets `#end` through its listener if the lease has run out.
    if (this.#end === undefined) this.#renewer?.state()
    return this.#end !== undefined
  }

  leaseState(): LeaseState {
    const losses = this.#stallCover?.losses?.take()
    if (losses !== undefined) this.onNotices(losses)
    if (this.#end !== undefined) return 'lost'
    return this.#renewer?.state() ?? 'unsure'
  }

  outage(waitedMs: number): LockkeeperError | undefined {
    if (this.address === undefined) return new ConnectError(waitedMs, this.#route.tried())
    if (this.#route.topology.leaderId === 0) return new RefusedError('NO_LEADER', 'the cluster has no leader')
    return this.#renewer?.isUnanswered ? new RefusedError('NO_LEADER', 'no node has replied') : undefined
  }

  acquire<H extends HeldClaim>(
    Handle: HandleClass<H>,
    request: AcquireRequest,
    handlers: AcquireHandlers<H>,
    limit?: Limit,
  ): () => void {
    return this.acquisitions.acquire(Handle, request, handlers, limit)
  }

  /** If the session has ended, the claim counts as released only if the cluster has confirmed the close. */
  release(held: HeldClaim, effects?: ReleaseEffects, onSlow?: () => void): Promise<ReleaseOutcome> {
    if (this.#end !== undefined)
      return Promise.resolve(this.#isClosed && !effects?.finish ? 'released' : 'lost')
    return this.#releases.release(held, effects, onSlow)
  }

  releaseLeaving(held: HeldClaim, cooldownMs: number): Promise<boolean> {
    return this.#releases.cooldowns
      .leave(cooldownMs, (ms) => held.releaseWith(ms === 0 ? undefined : { cooldownMs: ms }))
      .then(
        (outcome) => outcome === 'released' || !(this.#end instanceof KeeperClosedError),
        () => false,
      )
  }

  queueRelease(held: HeldClaim, claim: AcquireRequest): boolean {
    return this.#releases.queue(held, claim)
  }

  handlesOf(held: HeldClaim): readonly HeldClaim[] {
    return this.#handles.of(held)
  }

  endOverdue(held: HeldClaim, owner: string, maxHoldMs: number): void {
    if (!this.isOver) this.#releases.endOverdue(held, owner, maxHoldMs, this.#lease!.marginMs)
  }

  call(operation: Operation, after?: Promise<unknown>): Promise<OperationResponse> {
    return new Promise((onResult, reject) => {
      if (this.#end !== undefined) throw this.#end
      assertFits(operation)
      // Only a final refusal proves that the cluster has not performed the request.
      const onFailed = (error: LockkeeperError): void =>
        reject(error instanceof RefusedError && !isTransient(error) ? error : withOutcome(error, 'unknown'))
      this.#requests.submit(operation, { onResult, onFailed }, undefined, undefined, after)
    })
  }

  async perform(operation: Operation): Promise<number> {
    const after = operation.$case === 'resize' ? this.#releases.queued.aheadOf() : undefined
    const { value } = await this.call(operation, after)
    return 'count' in value ? value.count : 0
  }

  get shutdown(): SessionShutdown {
    this.#shutdown ??= new SessionShutdown({
      clock: this.clock,
      connectTimeoutMs: this.connectTimeoutMs,
      handles: this.#handles,
      requests: this.#requests,
      releases: this.#releases,
      state: () => (this.isOver ? 'over' : this.#id === 0 ? 'opening' : 'open'),
      doze: () => this.#beginDoze(),
      stopRenewing: () => {
        this.#doze?.wake()
        this.#stopRenewing()
      },
      sendClose: () => this.#stream.send(this.#own.close()),
      giveUp: (error) => this.#finish(error, error),
    })
    return this.#shutdown
  }

  get #closing(): SessionClosing | undefined {
    return this.#shutdown?.closing
  }

  // ---- called by the stream

  get renewer(): LeaseRenewer | undefined {
    return this.#renewer
  }

  hello(): ClientHello {
    const nowMs = this.#ports.clock.nowMs()
    if (this.#id === 0 && nowMs - (this.#openSentMs ?? Number.NEGATIVE_INFINITY) > this.#settings.ttlMs / 2) {
      // Start over with a new key. Any session that an earlier hello opened is still empty, and half its TTL
      // is gone.
      this.#key = randomKey(this.#ports.secret ?? this.#ports.random)
      this.#openSentMs = nowMs
    }
    const { ttlMs, label } = this.#settings
    return { session: { id: this.#id, key: this.#key }, ttlMs, label, clusterId: this.#clusterId }
  }

  onWelcome(welcome: Welcome, helloSentMs: number): void {
    const isNew = this.#id === 0
    if (isNew) this.#open(welcome)
    else this.#renewer?.onAttached(helloSentMs, this.#stream.renewalChannel)
    if (this.#id === 0 || this.#end !== undefined) return
    this.#stallCover?.followRoute()
    this.#requests.resend()
    if (this.#closing !== undefined) this.#closing.resend()
    else if (this.#doze !== undefined) this.#doze.onAnswered()
    else if (!isNew) this.keeper.emit({ kind: 'moved', address: this.address!, nodeId: welcome.nodeId })
  }

  onDetached(address: string, problem: Problem): void {
    this.#renewer?.onDetached()
    const error = problem.code === 'BUSY' && this.#unanswered.add(address, problem, this.clock.nowMs())
    if (error) {
      this.#requests.withdrawAcquires(error)
      this.#requests.failAllButReleases(error)
    }
    this.keeper.emit({ kind: 'disconnected', address, error: problem })
  }

  onReplies(replies: readonly NumberedReply[]): void {
    // If the lease has run out by the clock, a grant comes too late: no handle is created.
    if (this.isOver) return
    for (const reply of replies) {
      if (reply.slot === 0) this.#repliedToOwn(reply)
      else {
        const refusal = this.#requests.onReply(reply)
        if (refusal !== undefined) this.#ended(refusal.message)
      }
      if (this.#end !== undefined) return
    }
    if (replies.every(({ slot }) => slot === 0)) return
    this.#unanswered.clear()
    this.#renewer?.onReplied(this.#requests.isWaiting)
    this.#doze?.onAnswered()
  }

  onNotices(notices: readonly ClaimNotice[]): void {
    this.#stallCover?.losses?.onKnown(notices)
    this.#handles.onNotices(notices, (error) => this.keeper.emit({ kind: 'forced', error }))
  }

  onRefused(refusal: RefusedError): void {
    if (this.#id !== 0) {
      if (isSessionOver(refusal)) this.#ended(refusal.message)
    } else if (isSessionOver(refusal)) {
      this.#openSentMs = undefined
    } else if (!isTransient(refusal) && refusal.code !== 'INTERNAL') {
      this.#finish(refusal, refusal)
    }
  }

  onSessionEnded(reason: SessionEndReason): void {
    const isClosed = reason === SessionEndReason.CLOSED
    this.#ended(isClosed ? 'the session was closed' : 'the cluster received no renewal within its TTL')
  }

  // ---- opening, renewal and end

  #open({ session, ttlMs, clusterId }: Welcome): void {
    const nowMs = this.#ports.clock.nowMs()
    const openSentMs = this.#openSentMs ?? nowMs
    const lease = new Lease(openSentMs, ttlMs, this.#settings.lostMarginMs)
    const isOurs = session !== undefined && session.id !== 0 && session.key === this.#key
    if (!isOurs || lease.state(nowMs) === 'lost') {
      this.#openSentMs = undefined
      this.#stream.drop(new UnreachableError('the node took too long to open a session'))
      return
    }
    this.#id = session.id
    this.#clusterId = clusterId
    this.#lease = lease
    this.#renewer = new LeaseRenewer(this.#ports.clock, session, lease, {
      sendRenewal: () => this.#stream.send(this.#own.renewal()),
      sendOverlappingRenewal: () => this.#stream.send(this.#own.overlappingRenewal(this.clock.nowMs())),
      onRenewed: () => {
        this.#route.onRenewed()
        this.#stream.stay()
        this.#stallCover?.followRoute()
        this.#longWaits.check()
      },
      onLate: (lateMs) => this.keeper.emit({ kind: 'lateRenewal', lateMs: Math.round(lateMs) }),
      onSilence: () => this.#stream.findNode('silence'),
      onChange: (state) => this.#leaseChanged(state),
    })
    this.#renewer.onAttached(openSentMs, this.#stream.renewalChannel)
    // Start background renewal now instead of at the first grant, because a program that sets `maxStallMs`
    // expects stalls while waiting too.
    if (this.#settings.maxStallMs !== undefined) this.coverStalls()
    this.#openTimeout?.cancel()
    this.#settleOpened?.resolve()
    this.#openTimeout = this.#settleOpened = undefined
  }

  #notOpenedInTime(): void {
    const error = new ConnectError(this.#settings.connectTimeoutMs, this.#route.tried())
    this.#finish(error, error)
  }

  #beginDoze(): void {
    this.#doze = new Doze({
      clock: this.clock,
      realTimeout: (delayMs) => this.#ports.realTimeout?.(delayMs),
      lease: this.#lease!,
      connectTimeoutMs: this.connectTimeoutMs,
      isAttached: () => this.address !== undefined,
      isIdle: () => this.#requests.isEmpty,
      suspend: () => {
        this.#stream.suspend()
        this.#renewer!.suspend()
      },
      resume: () => this.isOver || this.#stream.findNode('unattached'),
    })
  }

  #stopRenewing(): void {
    this.#renewer?.stop()
    this.#stallCover?.stop()
    this.#doze?.stop()
    this.#doze = undefined
  }

  #send(request: NumberedRequest): boolean {
    const kind = request.operation?.$case
    if (kind === 'acquire' || kind === 'acquireAny') this.#stallCover?.onClaim()
    this.#doze?.wake()
    this.#renewer?.onRequested()
    return this.#stream.send(request)
  }

  #repliedToOwn(reply: NumberedReply): void {
    const sentMs = this.#own.overlapAcknowledgedBy(reply)
    if (sentMs !== undefined) return this.#renewer?.onRenewedElsewhere(sentMs)
    const { result } = reply
    if (result === undefined || !this.#own.isAwaited(reply)) return
    if (result.$case === 'keepAlive') this.#renewer?.onRenewed()
    if (result.$case === 'closeSession') this.#ended('the session was closed')
    if (result.$case !== 'refusal') return
    const refusal = toRefusedError(result.value)
    if (isSessionOver(refusal)) return this.#ended(refusal.message)
    this.#stream.findNode('refusal')
    this.#renewer?.onPostponed()
  }

  #leaseChanged(state: LeaseState): void {
    if (state === 'lost') return this.#ended(expiryReason(this.#renewer!.pausedMs, this.#route.tried()))
    const remainingMs = Math.round(this.deadlineInMs)
    this.keeper.emit(state === 'held' ? { kind: 'recovered' } : { kind: 'unsure', remainingMs })
    this.#handles.stateChanged(state)
  }

  /**
   * Handles the end of the session in the cluster, or of its lease. That counts as a loss, unless the session
   * was being closed.
   */
  #ended(reason: string): void {
    // After a pause of the process, the cluster's notice may arrive before the lease timer fires. `isOver`
    // then ends the session, and names the pause as the reason.
    if (this.isOver) return
    if (this.#closing !== undefined) this.#finish(this.#closing.error, undefined)
    else this.#lose(reason)
  }

  /**
   * Marks the session as lost. The handles end first, so that no callback finds one that still seems to be
   * held.
   */
  #lose(reason: string): void {
    const error = new SessionLostError(reason)
    this.#end = error
    this.#handles.endAll('lose', (held) => LockLostError.of(held, reason))
    this.#finish(error, error)
    this.keeper.emit({ kind: 'lost', error })
  }

  /**
   * @param requestError what requests in progress fail with; undefined if the cluster has confirmed the end
   */
  #finish(end: LockkeeperError, requestError: LockkeeperError | undefined): void {
    this.#end = end
    this.#isClosed = requestError === undefined
    this.#openTimeout?.cancel()
    this.#stream.stop()
    this.#stopRenewing()
    this.#requests.finish(requestError)
    this.#settleOpened?.reject(end)
    this.#releases.cooldowns.stop()
    this.#closing?.end()
  }
}
