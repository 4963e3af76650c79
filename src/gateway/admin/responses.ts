import { Refusal, RefusalCode } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Check } from '../../protocol/readiness.js'
import {
  CALLER_LEFT,
  type CodeName,
  grpcStatus,
  RefusalError,
  STATUS,
  toRefusal,
} from '../../protocol/refusal.js'

export interface HttpResponse {
  readonly status: number
  readonly contentType: string
  readonly body: string | Uint8Array
}

/** Maps gRPC statuses to the Connect protocol's error codes and HTTP statuses. */
const CONNECT_ERRORS: Readonly<Record<number, readonly [code: string, httpStatus: number]>> = {
  [STATUS.CANCELLED]: ['canceled', 499],
  [STATUS.INVALID_ARGUMENT]: ['invalid_argument', 400],
  [STATUS.NOT_FOUND]: ['not_found', 404],
  [STATUS.PERMISSION_DENIED]: ['permission_denied', 403],
  [STATUS.RESOURCE_EXHAUSTED]: ['resource_exhausted', 429],
  [STATUS.FAILED_PRECONDITION]: ['failed_precondition', 400],
  [STATUS.ABORTED]: ['aborted', 409],
  [STATUS.UNIMPLEMENTED]: ['unimplemented', 501],
  [STATUS.INTERNAL]: ['internal', 500],
  [STATUS.UNAVAILABLE]: ['unavailable', 503],
  [STATUS.UNAUTHENTICATED]: ['unauthenticated', 401],
}

const LATE = JSON.stringify({
  code: 'deadline_exceeded',
  message: 'the time of this call is over; send the same request again: a claim that waits keeps its place',
})

export function text(status: number, body: string): HttpResponse {
  return { status, contentType: 'text/plain; charset=utf-8', body }
}

/**
 * Follows the [Connect protocol](https://connectrpc.com/docs/protocol), where errors are JSON even for
 * protobuf requests.
 */
export function errorResponse(error: RefusalError): HttpResponse {
  const contentType = 'application/json'
  // The call has timed out, or the client has disconnected and will not read this.
  if (error === CALLER_LEFT) return { status: 504, contentType, body: LATE }
  const [code, status] = CONNECT_ERRORS[grpcStatus(error.code)]!
  const refusal = toRefusal(error)
  const value = Buffer.from(Refusal.encode(refusal).finish()).toString('base64').replace(/=+$/, '')
  const debug = {
    ...refusal,
    code: `REFUSAL_CODE_${RefusalCode[refusal.code]}`,
    limit: String(refusal.limit),
    retryAfterMs: String(refusal.retryAfterMs),
  }
  const details = [{ type: 'lockkeeper.v1.Refusal', value, debug }]
  return { status, contentType, body: JSON.stringify({ code, message: error.message, details }) }
}

/** Refuses a call with the given HTTP status, before its request is read. */
export function unreadCall(status: number, code: CodeName, message: string): HttpResponse {
  return { ...errorResponse(new RefusalError(code, message)), status }
}

/** Formats the checks as Kubernetes does: `ok`, or one line per check. */
export function readiness(checks: readonly Check[], isVerbose: boolean): HttpResponse {
  const isReady = checks.every(({ problem }) => problem === undefined)
  if (isReady && !isVerbose) return text(200, 'ok\n')
  const lines = checks.map(({ name, problem, note }) =>
    problem === undefined
      ? `[+]${name} ok${note === undefined ? '' : ` ${note}`}`
      : `[-]${name} failed: ${problem}`,
  )
  const summary = `readyz check ${isReady ? 'passed' : 'failed'}`
  return text(isReady ? 200 : 503, `${[...lines, summary].join('\n')}\n`)
}
