import { status } from '@grpc/grpc-js'
import type { Logger } from 'pino'
import type { Refused } from '../machine/commands/command.js'
import { type Refusal, RefusalCode } from '../protocol/lockkeeper/v1/lockkeeper.js'

/** The codes of the contract, by name. */
export type CodeName = Exclude<keyof typeof RefusalCode, 'UNSPECIFIED'>

/** A request is refused. `message` says what to do next. */
export class RefusalError extends Error {
  override readonly name = 'RefusalError'

  constructor(
    readonly code: CodeName,
    message: string,
    /** With `NOT_LEADER`: where clients reach the leader, if that is known. */
    readonly leaderAddress = '',
    /** With `LIMIT`: the limit that was reached, if the machine has it. */
    readonly limit = 0,
  ) {
    super(message)
  }

  /** Of the machine. */
  static of({ code, message, limit }: Refused): RefusalError {
    return new RefusalError(code, message, '', limit)
  }
}

/**
 * How gRPC names each code. Retry policies repeat what is `UNAVAILABLE`: it can be sent again with the same numbers,
 * whether it has had an effect or not, and may succeed at another node. `OpenSession` without a key has no numbers: a
 * retry may open another session, and the first one then expires.
 */
const GRPC_STATUS: Readonly<Record<CodeName, status>> = {
  TIMEOUT: status.FAILED_PRECONDITION,
  CANCELLED: status.CANCELLED,
  NOT_HELD: status.FAILED_PRECONDITION,
  SESSION_EXPIRED: status.FAILED_PRECONDITION,
  SESSION_UNKNOWN: status.NOT_FOUND,
  SESSION_FOREIGN: status.PERMISSION_DENIED,
  STALE_REQUEST: status.FAILED_PRECONDITION,
  LIMIT: status.RESOURCE_EXHAUSTED,
  INVALID: status.INVALID_ARGUMENT,
  UNSUPPORTED: status.UNIMPLEMENTED,
  NO_LEADER: status.UNAVAILABLE,
  WRONG_CLUSTER: status.FAILED_PRECONDITION,
  INTERNAL: status.INTERNAL,
  STOPPING: status.UNAVAILABLE,
  BUSY: status.UNAVAILABLE,
  NOT_LEADER: status.UNAVAILABLE,
  NOT_READY: status.FAILED_PRECONDITION,
  CONFLICT: status.FAILED_PRECONDITION,
  DEADLOCK: status.ABORTED,
  UNAUTHENTICATED: status.UNAUTHENTICATED,
  PERMISSION_DENIED: status.PERMISSION_DENIED,
}

/** How long to wait before a retry. STOPPING and NOT_LEADER are not here: retry those at once, at another node. */
const RETRY_AFTER_MS: Readonly<Partial<Record<CodeName, number>>> = {
  NO_LEADER: 100,
  BUSY: 500,
  NOT_READY: 1_000,
}

export function grpcStatus(code: CodeName): status {
  return GRPC_STATUS[code]
}

export function toRefusal({
  code,
  message,
  leaderAddress = '',
  limit = 0,
}: Pick<RefusalError, 'code' | 'message'> & Partial<RefusalError>): Refusal {
  return {
    code: RefusalCode[code],
    message,
    leaderAddress,
    limit,
    retryAfterMs: RETRY_AFTER_MS[code] ?? 0,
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

/** For a caller that has left: nobody receives it. */
export const CALLER_LEFT = new RefusalError('CANCELLED', 'the caller has left')

/** The log has the reason. */
export function internalRefusal(logger: Logger, error: unknown): RefusalError {
  logger.error({ err: error }, 'a request failed unexpectedly')
  return new RefusalError('INTERNAL', 'internal error in this node; see its log, and try another node')
}
