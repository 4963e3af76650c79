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

/** The cluster enforces the wait limit. If it has not answered this long after it, in ms, we cancel the request ourselves. */
const WAIT_GRACE_MS = 500

/**
 * Waits in the queues until the claim is granted or refused, the wait limit has passed, or the signal is aborted.
 * When the promise rejects, no claim is left behind.
 *
 * @param onCancelled called when the request is given up without a reply of the cluster: the claim may have been granted meanwhile, and
 * is released in any case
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

/** Sends a request, and returns how to cancel it. */
export type SendClaim<H> = (handlers: AcquireHandlers<H>, limit: Limit | undefined) => () => void

/** See `acquire`. Everything that this client acquires, it acquires here. */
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
        // The session repeats a request that a node refuses with BUSY, so this one was withdrawn.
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

/** For claims that are not `WORK`: what was granted, or null if it was not available. */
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

/** A request that does not wait in the queue still waits for a node that takes it. Undefined: no limit. */
function limitOf({ ifAvailable, waitMs }: AcquireRequest, session: HandleSession): number | undefined {
  if (ifAvailable) return session.connectTimeoutMs
  return waitMs === 0 ? undefined : waitMs + WAIT_GRACE_MS
}

/** Without a sign of an outage, the cluster may just be late with its report that the wait limit has passed. */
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
