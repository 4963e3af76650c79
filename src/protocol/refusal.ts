import { type Refusal, RefusalCode } from './lockkeeper/v1/lockkeeper.js'

export type CodeName = Exclude<keyof typeof RefusalCode, 'UNSPECIFIED'>

/** A request was refused. `message` says what to do next. */
export class RefusalError extends Error {
  override readonly name = 'RefusalError'

  constructor(
    readonly code: CodeName,
    message: string,
    /** With `NOT_LEADER`: the leader's client address, if known. */
    readonly leaderAddress = '',
    /** With `LIMIT`: the limit that was reached, if known. */
    readonly limit = 0,
    /** With `BUSY`: true if retrying on another node would not help. */
    readonly onEveryNode = false,
  ) {
    super(message)
  }

  static in(refusal: Refusal): RefusalError {
    return new RefusalError(
      codeOf(refusal),
      refusal.message,
      refusal.leaderAddress,
      refusal.limit,
      refusal.onEveryNode,
    )
  }

  /** The cluster as a whole has no room for the request. */
  static noRoom(message: string): RefusalError {
    return new RefusalError('BUSY', message, '', 0, true)
  }

  static of({
    code,
    message,
    limit,
    onEveryNode,
  }: {
    code: CodeName
    message: string
    limit?: number | undefined
    onEveryNode?: boolean
  }): RefusalError {
    return new RefusalError(code, message, '', limit, onEveryNode)
  }
}

export const STATUS = {
  CANCELLED: 1,
  INVALID_ARGUMENT: 3,
  NOT_FOUND: 5,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  UNAUTHENTICATED: 16,
} as const

/**
 * The gRPC status for each refusal code. gRPC retry policies repeat `UNAVAILABLE`, which is safe because
 * numbered requests take effect only once. Retrying `OpenSession` without a key may open a second session,
 * and the first then expires.
 */
const GRPC_STATUS: Readonly<Record<CodeName, number>> = {
  TIMEOUT: STATUS.FAILED_PRECONDITION,
  CANCELLED: STATUS.CANCELLED,
  NOT_HELD: STATUS.FAILED_PRECONDITION,
  SESSION_EXPIRED: STATUS.FAILED_PRECONDITION,
  SESSION_UNKNOWN: STATUS.NOT_FOUND,
  SESSION_FOREIGN: STATUS.PERMISSION_DENIED,
  STALE_REQUEST: STATUS.FAILED_PRECONDITION,
  LIMIT: STATUS.RESOURCE_EXHAUSTED,
  INVALID: STATUS.INVALID_ARGUMENT,
  UNSUPPORTED: STATUS.UNIMPLEMENTED,
  NO_LEADER: STATUS.UNAVAILABLE,
  WRONG_CLUSTER: STATUS.FAILED_PRECONDITION,
  INTERNAL: STATUS.INTERNAL,
  STOPPING: STATUS.UNAVAILABLE,
  BUSY: STATUS.UNAVAILABLE,
  NOT_LEADER: STATUS.UNAVAILABLE,
  NOT_READY: STATUS.FAILED_PRECONDITION,
  CONFLICT: STATUS.FAILED_PRECONDITION,
  DEADLOCK: STATUS.ABORTED,
  UNAUTHENTICATED: STATUS.UNAUTHENTICATED,
  PERMISSION_DENIED: STATUS.PERMISSION_DENIED,
}

/**
 * How long to wait before a retry. STOPPING and NOT_LEADER are not here: retry those at once, at another
 * node.
 */
const RETRY_AFTER_MS: Readonly<Partial<Record<CodeName, number>>> = {
  NO_LEADER: 100,
  BUSY: 500,
  NOT_READY: 1_000,
}

export function grpcStatus(code: CodeName): number {
  return GRPC_STATUS[code]
}

export function toRefusal({
  code,
  message,
  leaderAddress = '',
  limit = 0,
  onEveryNode,
}: Pick<RefusalError, 'code' | 'message'> & Partial<RefusalError>): Refusal {
  return {
    code: RefusalCode[code],
    message,
    leaderAddress,
    limit,
    retryAfterMs: RETRY_AFTER_MS[code] ?? 0,
    ...(onEveryNode && { onEveryNode }),
  }
}

export function codeOf({ code }: Refusal): CodeName {
  return RefusalCode[code] as CodeName
}

export function noLeader(waitedMs: number): RefusalError {
  const within = `within ${Math.round(waitedMs)} ms`
  return new RefusalError(
    'NO_LEADER',
    `no leader with a majority replied ${within}; send the same request again`,
  )
}

/** The refusal for a call whose client has disconnected. It is never delivered. */
export const CALLER_LEFT = new RefusalError('CANCELLED', 'the caller has left')

/** Logs an unexpected error, and returns a refusal that hides its details. */
export function internalRefusal(
  logger: { error(fields: object, text: string): void },
  error: unknown,
): RefusalError {
  logger.error({ err: error }, 'a request failed unexpectedly')
  return new RefusalError('INTERNAL', 'internal error in this node; see its log, and try another node')
}

/**
 * The `UNAUTHENTICATED` message for a revoked certificate. It must never change, because released nodes and
 * clients match on this text.
 */
export const CERTIFICATE_REVOKED =
  'this certificate has been revoked, or its node was removed; ask an administrator for a new one'
