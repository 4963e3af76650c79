import { onAbort } from '../../platform/on-abort.js'
import type { AcquireRequest, StoredResult } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { type LockkeeperError, LockTimeoutError, plainText, quote, RefusedError } from '../errors.js'
import type { AcquireHandlers, HandleClass, HandleSession, HeldClaim, Limit } from '../handles/held-claim.js'
import type { WaitOptions } from '../handles/wait-options.js'
import { abortErrorOf } from '../outcome.js'

/** The outcome of an acquire that is neither refused nor cancelled. */
export type AcquireOutcome<H> =
  | { readonly kind: 'held'; readonly held: H }
  | { readonly kind: 'storedResult'; readonly result: StoredResult }
  | { readonly kind: 'unavailable' }

/**
 * The cluster enforces the wait limit. If it has not replied this long after the limit, we cancel the request
 * ourselves.
 */
const WAIT_GRACE_MS = 500

/**
 * Waits until the claim is granted or refused, the wait limit has passed, or the signal is aborted. A
 * rejection leaves no claim behind.
 *
 * @param onCancelled called if the request is given up without a reply. The claim may have been granted, and
 * is then released.
 */
export function acquire<H extends HeldClaim>(
  session: HandleSession,
  Handle: HandleClass<H>,
  request: AcquireRequest,
  waiting: Omit<WaitOptions, 'waitMs'>,
  onCancelled?: () => void,
): Promise<AcquireOutcome<H>> {
  const send: SendClaim<H> = (handlers, limit) => session.acquire(Handle, request, handlers, limit)
  return awaitGrant(session, send, request, waiting, onCancelled)
}

/** Sends a request, and returns a function that cancels it. */
export type SendClaim<H> = (handlers: AcquireHandlers<H>, limit: Limit | undefined) => () => void

/** Acts like `acquire`, but sends the request with `send`. */
export function awaitGrant<H>(
  session: HandleSession,
  send: SendClaim<H>,
  request: AcquireRequest,
  { signal, ifAvailable = false }: Omit<WaitOptions, 'waitMs'>,
  onCancelled: () => void = () => undefined,
): Promise<AcquireOutcome<H>> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) throw abortErrorOf(signal)
    let stopListening: (() => void) | undefined
    const giveUp = (reason: unknown): void => {
      stopListening?.()
      cancel()
      onCancelled()
      reject(reason)
    }
    const handlers = {
      onGranted: (held: H): void => {
        stopListening?.()
        resolve({ kind: 'held', held })
      },
      onStoredResult: (result: StoredResult): void => {
        stopListening?.()
        resolve({ kind: 'storedResult', result })
      },
      onFailed: (error: LockkeeperError): void => {
        stopListening?.()
        // A node's BUSY is normally retried. If it gets here, the session has withdrawn the request, which
        // may have been granted.
        if (error.code === 'BUSY') onCancelled()
        if (error.code !== 'TIMEOUT') reject(error)
        else if (ifAvailable) resolve({ kind: 'unavailable' })
        else reject(timeoutError(request))
      },
    }
    const limitMs = limitOf(request, session)
    const limit = limitMs !== undefined && {
      atMs: session.clock.nowMs() + limitMs,
      onLimit: (refusal?: RefusedError): void =>
        giveUp(unansweredError(request, limitMs, refusal ?? session.outage(limitMs))),
    }
    const cancel = send(handlers, limit || undefined)
    if (signal) stopListening = onAbort(signal, () => giveUp(abortErrorOf(signal)))
  })
}

/** Returns what was granted, or null if it was not available. Do not use it for `WORK` claims. */
export function heldOf<H>(outcome: AcquireOutcome<H>): H | null {
  switch (outcome.kind) {
    case 'held':
      return outcome.held
    case 'unavailable':
      return null
    case 'storedResult':
      throw new RefusedError(
        'INTERNAL',
        'the reply to a lock request was the result of work that is done once',
      )
  }
}

/**
 * Returns the client's own time limit for a request, if any. A try-lock gets `connectTimeoutMs` to reach a
 * node.
 */
function limitOf({ ifAvailable, waitMs }: AcquireRequest, session: HandleSession): number | undefined {
  if (ifAvailable) return session.connectTimeoutMs
  return waitMs === 0 ? undefined : waitMs + WAIT_GRACE_MS
}

/** Returns the error for a request without a reply. A wait with no sign of an outage gets a plain timeout. */
function unansweredError(
  { names, waitMs, ifAvailable }: AcquireRequest,
  limitMs: number,
  problem: LockkeeperError | undefined,
): LockkeeperError {
  if (problem === undefined && !ifAvailable)
    return new LockTimeoutError(names, waitMs, 'the cluster has not replied, so it may be unavailable')
  if (problem !== undefined && !(problem instanceof RefusedError)) return problem
  const { code, message } = problem ?? { code: 'NO_LEADER', message: 'no node has replied' }
  const unanswered = `no node took the request for ${quote(names)} within ${limitMs} ms`
  return new RefusedError(code, `${unanswered}: ${plainText(message)}. See lockkeeper status`)
}

function timeoutError({ names, waitMs }: AcquireRequest): LockTimeoutError {
  return new LockTimeoutError(names, waitMs)
}
