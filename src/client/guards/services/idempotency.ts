import { createHash } from 'node:crypto'
import type { ServerResponse } from 'node:http'
import { lacksId } from '../../../protocol/schema/work-keys.js'
import { shareValue } from '../../copies.js'
import { type LockkeeperError, RefusedError } from '../../errors.js'
import type { Keeper } from '../../keeper.js'
import { assertKnown } from '../../known-options.js'
import { assertFunction, toKeptMs } from '../../options.js'
import { DESCRIPTION } from '../../primitives/once/description.js'
import { NotDoneError } from '../../primitives/once/not-done.js'
import type { OnceOptions } from '../../primitives/once/once.js'
import { NoResultError } from '../../primitives/once/stored-result.js'
import { type Duration, durationText } from '../../time/durations.js'
import { digestOf } from '../fingerprints.js'
import { type HandlerLimits, toHandlerLimits } from './handler-run.js'
import { HttpHandler, rawOf } from './http-handler.js'
import { keyOf } from './idempotency-key.js'
import { LateReply } from './late-reply.js'
import { type Middleware, type MiddlewareRequest, sendProblem } from './middleware.js'
import { type RecordedResponse, record, replay } from './recorded-response.js'
import { digestOfUploads } from './uploads.js'

export interface IdempotencyOptions<Request> extends HandlerLimits {
  /**
   * Returns the namespace of the request's key, such as `payments/customer-7`, in at most 400 bytes. It is
   * the prefix of the name in the cluster. Requests with the same scope can get each other's responses, so
   * include the authenticated user.
   */
  readonly scope: (request: Request) => string
  /**
   * Tells operators what the request is about, such as `order 17`. `lockkeeper locks --unknown` shows the
   * text to everybody who may read the scope. It is cut to 512 bytes. If the function fails, `onError` is
   * called, and the handler still runs. It has no effect with `atMostOnce: false`.
   */
  readonly describe?: (request: Request) => string
  /** How long a response is stored; '24h' by default, up to 31 days. */
  readonly ttl?: Duration
  /** If true, a request without a key gets 400, unless its method is GET, HEAD or OPTIONS. */
  readonly required?: boolean
  /**
   * True by default: if a server is lost during a handler, retries get 410. With false, they run the handler
   * again; that is safe only if the handler detects a repetition itself.
   */
  readonly atMostOnce?: boolean
  /**
   * Gets the errors of `describe`, and is called if a handler has run but its claim was lost or its response
   * was not stored. `console.error` by default.
   */
  readonly onError?: (error: unknown) => void
}

const OPTIONS = {
  scope: true,
  describe: true,
  ttl: true,
  required: true,
  atMostOnce: true,
  onError: true,
  waitMs: true,
  abandonMs: true,
} as const
const SAFE_METHODS = ['GET', 'HEAD', 'OPTIONS']

const retryable = shareValue('retryableResponses', new WeakSet<object>())

/**
 * Declares that the handler has done nothing, so that a retry with the same `Idempotency-Key` runs it again.
 * Call it before you reply.
 *
 * @param response a node:http or Express response, or a Fastify reply
 */
export function allowRetry(response: object): void {
  retryable.add(rawOf(response))
}

/**
 * Runs the handler at most once for each `Idempotency-Key`, across all servers. Concurrent requests with the
 * key wait. They and later requests get the same response, with `Idempotent-Replayed: true`. The response is
 * stored whatever its status, unless the handler calls `allowRetry()`. Requests without a key, and GET, HEAD
 * and OPTIONS, pass through. Put the middleware after the body parser, because it compares `request.body`,
 * `request.file` and `request.files`.
 *
 * Errors of the cluster go to `next`, and the handler does not run. The middleware replies
 * - 400 if the key is malformed, repeated or made from a missing id;
 * - 409 after `waitMs`;
 * - 410 if the handler left no response, or it could not be stored (the limit is about 11 KiB);
 * - 415 if the body was not parsed;
 * - 422 if the key was used with another method, URL, body or file.
 */
export function idempotencyMiddleware<Request extends MiddlewareRequest>(
  keeper: Pick<Keeper, 'once'>,
  options: IdempotencyOptions<Request>,
): Middleware<Request> {
  assertKnown(options, OPTIONS)
  assertFunction('scope', options.scope, "(request) => 'payments/' + request.user.id")
  if (options.describe !== undefined)
    assertFunction('describe', options.describe, "(request) => 'order ' + request.body.order")
  const { scope, describe = () => '', required = false, atMostOnce = true, onError = console.error } = options
  const { waitMs, abandonMs } = toHandlerLimits(options)
  const ttl = durationText(toKeptMs('ttl', options.ttl ?? '24h'))

  async function handleOnce(
    request: Request,
    response: ServerResponse,
    next: (error?: Error) => void,
    { key, spelling }: { readonly key: string; readonly spelling: string },
  ): Promise<void> {
    const handler = HttpHandler.of(response)
    let hasRun = false
    const work = async (name: string, uploads: string): Promise<RecordedResponse> => {
      if (response.writableEnded) throw new NotDoneError('the request has a reply already')
      hasRun = true
      const recorded = await runHandler(response, next, abandonMs)
      // Throw, so that the outcome is recorded as unknown and an operator can settle the key. Returning would
      // record it as done.
      if (atMostOnce && recorded.status === undefined) throw new NoResultError(name, 'unknown')
      return { ...recorded, uploads }
    }
    const signal = closeSignal(response, () => !hasRun)
    try {
      const prefix = scope(request)
      const waiting = { ttl, waitMs, signal, fingerprint: fingerprintOf(request) }
      const uploads = (await digestOfUploads(request)) ?? ''
      // Look under the quoted spelling too, because release 0.1.0 treated the quotes as part of the key.
      const earlier =
        spelling === key ? undefined : await findStored(keeper, nameOf(prefix, spelling), waiting)
      const name = nameOf(prefix, key)
      const description = descriptionOf(() => describe(request), onError)
      const running = { ...waiting, strict: atMostOnce, [DESCRIPTION]: description }
      const recorded = earlier ?? (await keeper.once(name, () => work(name, uploads), running))
      if (hasRun) return
      assertSameUploads(recorded, uploads)
      handler.skip()
      replay(response, recorded)
    } catch (error) {
      if (!hasRun) handler.skip()
      if (error instanceof NotDoneError) return
      if (hasRun) onError(error)
      else if (!signal.aborted) refuse(response, error as LockkeeperError, next)
    }
  }

  return (request, response, next) => {
    if (SAFE_METHODS.includes(request.method!)) return next()
    const header = keyOf(request)
    if (header.kind === 'invalid') return sendProblem(response, 400, header.problem)
    if (header.kind === 'missing')
      return required
        ? sendProblem(response, 400, 'the Idempotency-Key header is missing; send one, such as a UUID')
        : next()
    if (hasUnparsedBody(request))
      return sendProblem(
        response,
        415,
        'the body was not parsed; check its Content-Type, and that a body parser runs before idempotencyMiddleware',
      )
    void handleOnce(request, response, next, header)
  }
}

/** Rejects with a `NotDoneError` if the handler allows a retry. */
async function runHandler(
  response: ServerResponse,
  next: () => void,
  abandonMs: number,
): Promise<RecordedResponse> {
  const handler = HttpHandler.of(response)
  const run = handler.run(abandonMs)
  LateReply.allow(response, run, abandonMs)
  const recording = record(response, run)
  handler.start(next)
  const recorded = await recording
  if (!retryable.has(response)) return recorded
  // A handler that allows a retry has nothing left to do, whatever status it sent.
  handler.skip()
  await run.ended
  throw new NotDoneError('the handler allows a retry')
}

function descriptionOf(describe: () => unknown, onError: (error: unknown) => void): string {
  try {
    const text = describe()
    if (typeof text === 'string') return text
    throw new RefusedError('INVALID', `describe returned a value of the type ${typeof text}; return a string`)
  } catch (error) {
    onError(error)
    return ''
  }
}

/** Resolves with the stored response, if any. It waits for a request in progress, but runs no handler. */
async function findStored(
  keeper: Pick<Keeper, 'once'>,
  name: string,
  options: OnceOptions,
): Promise<RecordedResponse | undefined> {
  try {
    return await keeper.once<RecordedResponse>(
      name,
      () => Promise.reject(new NotDoneError('nothing is stored')),
      { ...options, strict: false },
    )
  } catch (error) {
    // `LIMIT` also means that nothing is stored: even a full cluster would have returned a stored response.
    if (error instanceof NotDoneError || (error as LockkeeperError).code === 'LIMIT') return undefined
    throw error
  }
}

function refuse(response: ServerResponse, error: LockkeeperError, next: (error: Error) => void): void {
  if (error instanceof NoResultError) replay(response, error.outcome === 'done' ? 'done' : {})
  else if (error.code === 'CONFLICT')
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
  if (typeof scope === 'string' && scope !== '' && !lacksId(scope))
    return `${scope}/${createHash('sha256').update(key).digest('hex')}`
  throw new RefusedError(
    'INVALID',
    `scope returned '${scope}', which has no id; return a string that identifies the authenticated user, or a constant that ends in a letter`,
  )
}

function hasUnparsedBody({ body, headers }: MiddlewareRequest): boolean {
  return body === undefined && (Number(headers['content-length']) > 0 || 'transfer-encoding' in headers)
}

function fingerprintOf({ method, url, originalUrl = url, body }: MiddlewareRequest): string {
  return digestOf(`${method} ${originalUrl}`, body)
}

/** Returns a signal that is aborted if the client disconnects before the handler has begun. */
function closeSignal(response: ServerResponse, isWaiting: () => boolean): AbortSignal {
  const aborter = new AbortController()
  response.once('close', () => isWaiting() && aborter.abort())
  return aborter.signal
}

/** Responses stored by release 0.9.0 have no digest, and match any uploads. */
function assertSameUploads(recorded: RecordedResponse, uploads: string): void {
  if ((recorded.uploads ?? uploads) !== uploads)
    throw new RefusedError('CONFLICT', 'other files were uploaded')
}
