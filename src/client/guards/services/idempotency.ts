import { createHash } from 'node:crypto'
import type { ServerResponse } from 'node:http'
import type { Duration } from '../../durations.js'
import { type LockkeeperError, RefusedError } from '../../errors.js'
import type { Keeper } from '../../keeper.js'
import { assertKnown } from '../../known-options.js'
import { assertFunction, toKeptMs } from '../../options.js'
import { type HandlerLimits, toHandlerLimits } from './handler-run.js'
import { type Middleware, type MiddlewareRequest, sendProblem } from './middleware.js'
import { type RecordedResponse, record, replay } from './recorded-response.js'

export interface IdempotencyOptions<Request> extends HandlerLimits {
  /**
   * Whose keys these are, such as `payments/customer-7`, in at most 400 bytes. It begins the name in the cluster. Requests with the same
   * scope can get each other's responses, so include the authenticated user.
   */
  readonly scope: (request: Request) => string
  /** How long a response is stored; '24h' by default, up to 31 days. */
  readonly ttl?: Duration
  /** Called if a response was sent but could not be stored: a retry will run the handler again. `console.error` by default. */
  readonly onError?: (error: unknown) => void
}

const KEY = /^[ -~]{1,255}$/
const SAFE_METHODS = ['GET', 'HEAD', 'OPTIONS']
/** With these, a handler says that it has done nothing, and asks for a retry. */
const RETRY_STATUSES = [429, 503]
/** Thrown to release the key without a stored result. */
const NOTHING_TO_STORE = Symbol()

/**
 * Runs the handler once for each `Idempotency-Key`, across all servers. Concurrent requests with the key wait; they and later ones get the
 * same response, with `Idempotent-Replayed: true`. Errors are replayed too, except 429 and 503. Requests without a key, and GET, HEAD and
 * OPTIONS, pass through. It must come after the body parser, because it compares `request.body`.
 *
 * Replies 400 to a malformed key, 409 after `waitMs`, 410 if the response was too large to store (about 11 KiB) or was not complete
 * after `abandonMs`, 415 if the body was not parsed, and 422 if the key was used with another method, URL or body.
 * Errors of the cluster go to `next`.
 */
export function idempotencyMiddleware<Request extends MiddlewareRequest>(
  keeper: Pick<Keeper, 'once'>,
  options: IdempotencyOptions<Request>,
): Middleware<Request> {
  assertKnown(options, { scope: true, ttl: true, onError: true, waitMs: true, abandonMs: true })
  assertFunction('scope', options.scope, "(request) => 'payments/' + request.user.id")
  const { scope, onError = console.error } = options
  const { waitMs, abandonMs } = toHandlerLimits(options)
  const ttl = toKeptMs('ttl', options.ttl ?? '24h')

  return async (request, response, next) => {
    const key = request.headers['idempotency-key']
    if (key === undefined || SAFE_METHODS.includes(request.method!)) return next()
    if (typeof key !== 'string' || !KEY.test(key))
      return sendProblem(
        response,
        400,
        'the Idempotency-Key header is malformed; send 1 to 255 ASCII characters, such as a UUID',
      )
    if (hasUnparsedBody(request))
      return sendProblem(
        response,
        415,
        'the body was not parsed; check its Content-Type, and that a body parser runs before idempotencyMiddleware',
      )

    let hasRun = false
    const work = async (): Promise<RecordedResponse> => {
      hasRun = true
      const recording = record(response, abandonMs)
      // What a handler throws must surface as it would without this middleware.
      queueMicrotask(next)
      const recorded = await recording
      if (RETRY_STATUSES.some((status) => status === recorded.status)) throw NOTHING_TO_STORE
      return recorded
    }
    const signal = closeSignal(response)
    try {
      const fingerprint = fingerprintOf(request)
      const recorded = await keeper.once(nameOf(scope(request), key), work, {
        ttl,
        waitMs,
        signal,
        fingerprint,
      })
      if (!hasRun) replay(response, recorded)
    } catch (error) {
      if (error === NOTHING_TO_STORE) return
      if (hasRun) onError(error)
      else if (!signal.aborted) refuse(response, error as LockkeeperError, next)
    }
  }
}

function refuse(response: ServerResponse, error: LockkeeperError, next: (error: Error) => void): void {
  if (error.code === 'CONFLICT')
    sendProblem(response, 422, 'this Idempotency-Key was used for a different request; use a new key')
  else if (error.code === 'TIMEOUT')
    sendProblem(
      response,
      409,
      'a request with this Idempotency-Key is still in progress; try again with the same key',
    )
  else next(error)
}

/** The key is encoded as a digest, so that a key with slashes can't reach into another scope. */
function nameOf(scope: unknown, key: string): string {
  if (typeof scope === 'string' && scope !== '')
    return `${scope}/${createHash('sha256').update(key).digest('hex')}`
  throw new RefusedError(
    'INVALID',
    `scope returned '${scope}'; return a string that identifies the authenticated user`,
  )
}

function hasUnparsedBody({ body, headers }: MiddlewareRequest): boolean {
  return body === undefined && (Number(headers['content-length']) > 0 || 'transfer-encoding' in headers)
}

function fingerprintOf({ method, url, originalUrl = url, body }: MiddlewareRequest): string {
  const payload = body instanceof Uint8Array ? body : JSON.stringify(body ?? null, sortKeys)
  return createHash('sha256').update(`${method} ${originalUrl}\n`).update(payload).digest('hex')
}

/** A client may serialize the same object in another order when it retries. */
function sortKeys(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Symbol.iterator in value) return [...(value as Iterable<unknown>)]
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
}

/** A client that disconnects leaves the queue. */
function closeSignal(response: ServerResponse): AbortSignal {
  const aborter = new AbortController()
  response.once('close', () => aborter.abort())
  return aborter.signal
}
