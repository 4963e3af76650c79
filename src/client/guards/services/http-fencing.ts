import { RefusedError } from '../../errors.js'
import { assertKnown } from '../../known-options.js'
import { withOutcome } from '../../outcome.js'
import { type FencedClaim, StaleTokenError } from '../fence.js'
import {
  FENCING_OPTIONS,
  FenceCheck,
  type FencingOptions,
  fencingHeaders,
  TOKEN_HEADER,
} from './fence-check.js'
import { HttpHandler } from './http-handler.js'
import { type Middleware, type MiddlewareRequest, sendProblem } from './middleware.js'

/** Marks a 409 as caused by a stale token. Its value is the percent-encoded lock name. */
const STALE_HEADER = 'stale-fence'
/** The codes in the `cause` of a `fetch` error which prove that the request was never sent. */
const NOT_SENT = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT|ERR_INVALID_URL)$/

/**
 * Runs the handler only if the `Fencing-Token` header is at least as great as every earlier token for the
 * name. It first waits for the handlers that it has admitted with smaller tokens, so use one instance for all
 * routes of a resource.
 *
 * Replies 400 without a valid token, 409 to a stale one, and 503 after `waitMs`. A `RefusedError` from the
 * store gets 400 or 503, and other errors go to `next`.
 */
export function fencingMiddleware<Request extends MiddlewareRequest>(
  options: FencingOptions<Request>,
): Middleware<Request> {
  assertKnown(options, FENCING_OPTIONS)
  const check = new FenceCheck(options)
  return (request, response, next) => {
    const handler = HttpHandler.of(response)
    const run = handler.run(check.limits.abandonMs)
    check.admit(request, request, request.headers[TOKEN_HEADER], run).then(
      () => {
        // Skip the handler if the client left, or a timeout replied, while the request was waiting.
        if (!run.isDisconnected && !response.writableEnded) return handler.start(next)
        handler.skip()
        run.end()
      },
      (error: Error) => {
        handler.skip()
        run.end()
        if (error instanceof StaleTokenError)
          sendProblem(response, 409, error.message, { [STALE_HEADER]: encodeURIComponent(error.fence) })
        else if (error instanceof RefusedError)
          sendProblem(response, error.code === 'INVALID' ? 400 : 503, error.message)
        else next(error)
      },
    )
  }
}

/**
 * Calls `fetch` with the `Fencing-Token` header. Rejects with a `StaleTokenError` if the token is refused,
 * and with a `LockLostError` if the lock is known to be lost. If a request that can write is aborted or gets
 * no reply, the error's outcome is `unknown`.
 */
export async function fencedFetch(
  claim: FencedClaim,
  input: string | URL | Request,
  init?: RequestInit,
): Promise<Response> {
  const headers = new Headers(init?.headers ?? (input instanceof Request ? input.headers : {}))
  headers.set(TOKEN_HEADER, fencingHeaders(claim)[TOKEN_HEADER])
  const request = input instanceof Request ? input : undefined
  const signal = init?.signal ?? request?.signal
  const mayWrite = !/^(GET|HEAD|OPTIONS)$/i.test(init?.method ?? request?.method ?? 'GET') && !signal?.aborted
  const response = await fetch(input, { ...init, headers }).catch((error: unknown) => {
    throw mayWrite && !NOT_SENT.test(Object(error).cause?.code) ? unconfirmed(error) : error
  })
  const fence = response.headers.get(STALE_HEADER)
  if (fence === null) return response
  await response.body?.cancel()
  throw new StaleTokenError(decodeURIComponent(fence), claim.token)
}

/**
 * Marks the outcome as unknown. If that copies the error, the original becomes the cause, so that an abort is
 * still recognized.
 */
function unconfirmed(error: unknown): unknown {
  const marked = withOutcome(error, 'unknown')
  return marked === error ? error : Object.assign(marked as Error, { cause: error })
}
