import type { AcquireRequest, AcquireResponse } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Operation, OperationResponse } from '../../protocol/operations.js'
import { assertFits } from '../connection/outbox.js'
import { KeeperClosedError, type LockkeeperError, RefusedError } from '../errors.js'
import type { ScopedRequest } from '../handles/claim-options.js'
import { beginsAtGrant, purposeOf } from '../handles/claim-purpose.js'
import type { AcquireHandlers, HandleClass, HandleSession, HeldClaim, Limit } from '../handles/held-claim.js'
import { currentOrigin } from '../handles/lock-context.js'
import { isTransient } from '../refusals.js'
import type { Handles } from './handles.js'
import type { SessionReleases } from './releases.js'
import type { Pending, ReplyHandlers, SessionRequests } from './requests.js'

/** Sends a session's requests for claims, and turns their grants into handles. */
export class Acquisitions {
  readonly #session: HandleSession
  readonly #handles: Handles
  readonly #requests: SessionRequests
  readonly #releases: SessionReleases

  constructor(
    session: HandleSession,
    handles: Handles,
    requests: SessionRequests,
    releases: SessionReleases,
  ) {
    this.#session = session
    this.#handles = handles
    this.#requests = requests
    this.#releases = releases
  }

  acquire<H extends HeldClaim>(
    Handle: HandleClass<H>,
    request: ScopedRequest,
    handlers: AcquireHandlers<H>,
    limit?: Limit,
  ): () => void {
    if (beginsAtGrant(request.purpose)) return this.#acquireWork(Handle, request, handlers, limit)
    const onResult = (result: OperationResponse): void => {
      if (result.$case === 'acquire') this.#acquired(Handle, request, result.value, handlers)
    }
    const operation = { $case: 'acquire', value: request } as const
    const pending = this.#submitClaim(operation, request, { onResult, onFailed: handlers.onFailed }, limit)
    return () => this.#requests.cancel(pending)
  }

  /**
   * Acquires a claim for work that the cluster counts as begun once granted. If the caller never gets the
   * claim, this records that the work did not begin.
   */
  #acquireWork<H extends HeldClaim>(
    Handle: HandleClass<H>,
    request: ScopedRequest,
    handlers: AcquireHandlers<H>,
    limit: Limit | undefined,
  ): () => void {
    let pending: Pending
    let isReserved = false
    const withdraw = (): void => {
      if (isReserved || pending.isSent) request.withdraw?.(this.#session.id, this.#requests.removal(pending))
    }
    const onFailed = (error: LockkeeperError): void => {
      const isRefused = error instanceof RefusedError && !isTransient(error)
      if (isReserved || !isRefused) withdraw()
      handlers.onFailed(error)
    }
    const onResult = (result: OperationResponse): void => {
      if (result.$case !== 'acquire') return
      const { askAgain, report } = result.value
      if (report !== undefined) request.onReport?.(report)
      else if (askAgain) isReserved = true
      else return this.#acquired(Handle, request, result.value, { ...handlers, onFailed })
      try {
        ask()
      } catch (error) {
        onFailed(error as LockkeeperError)
      }
    }
    const origin = currentOrigin()
    const ask = (): void => {
      pending = this.#submitClaim(
        { $case: 'acquire', value: request },
        request,
        { onResult, onFailed },
        limit,
        origin,
      )
    }
    ask()
    return () => {
      if (pending.handlers === undefined) return
      this.#requests.cancel(pending)
      withdraw()
    }
  }

  /**
   * Acquires each of the first `count` names that are free. A lock that was lost before the reply is left
   * out.
   */
  acquireAny<H extends HeldClaim>(
    Handle: HandleClass<H>,
    request: AcquireRequest & { count: number },
    { onGranted, onFailed }: AcquireHandlers<H[]>,
    limit?: Limit,
  ): () => void {
    const onResult = (result: OperationResponse): void => {
      if (result.$case !== 'acquireAny') return
      const all = result.value.grants.map(({ index, token }) => {
        const response = { token, permitNumbers: [], storedResult: undefined }
        return new Handle(this.#session, { ...request, names: [request.names[index]!] }, response)
      })
      onGranted(
        all.filter((held) => this.#handles.add(held, request, this.#session.clock.nowMs()) === undefined),
      )
    }
    const operation = { $case: 'acquireAny', value: request } as const
    assertFits(operation)
    const pending = this.#submitClaim(operation, request, { onResult, onFailed }, limit)
    return () => this.#requests.cancel(pending)
  }

  #submitClaim(
    operation: Operation,
    request: ScopedRequest,
    { onResult, onFailed }: ReplyHandlers,
    limit: Limit | undefined,
    origin = currentOrigin(),
  ): Pending {
    const claim = { purpose: purposeOf(request), origin }
    if (!this.#session.keeper.shutdown.admits(claim)) throw new KeeperClosedError()
    if (origin !== undefined) request.origin = origin
    const handlers = { onResult, onFailed, claim }
    const after = this.#releases.queued.aheadOf(request)
    return this.#requests.submit(operation, handlers, limit?.atMs, limit?.onLimit, after)
  }

  #acquired<H extends HeldClaim>(
    Handle: HandleClass<H>,
    request: AcquireRequest,
    response: AcquireResponse,
    { onGranted, onStoredResult, onFailed }: AcquireHandlers<H>,
  ): void {
    if (response.storedResult !== undefined) return onStoredResult(response.storedResult)
    const held = new Handle(this.#session, request, response)
    const loss = this.#handles.add(held, request, this.#session.clock.nowMs())
    if (loss === undefined) onGranted(held)
    else onFailed(loss)
  }
}
