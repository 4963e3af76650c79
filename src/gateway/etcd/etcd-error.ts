import { type CodeName, grpcStatus, RefusalError, STATUS } from '../../protocol/refusal.js'

const UNKNOWN = 2
const OUT_OF_RANGE = 11

export class EtcdError extends Error {
  override readonly name = 'EtcdError'

  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message)
  }
}

const ofServer = (status: number, text: string): EtcdError => new EtcdError(status, `etcdserver: ${text}`)

/** These texts must match etcd's, because clients compare them. */
export const ETCD_ERRORS = {
  emptyKey: ofServer(STATUS.INVALID_ARGUMENT, 'key is not provided'),
  keyNotFound: ofServer(STATUS.INVALID_ARGUMENT, 'key not found'),
  valueProvided: ofServer(STATUS.INVALID_ARGUMENT, 'value is provided'),
  leaseProvided: ofServer(STATUS.INVALID_ARGUMENT, 'lease is provided'),
  tooManyOperations: ofServer(STATUS.INVALID_ARGUMENT, 'too many operations in txn request'),
  duplicateKey: ofServer(STATUS.INVALID_ARGUMENT, 'duplicate key given in txn request'),
  tooLarge: ofServer(STATUS.INVALID_ARGUMENT, 'request is too large'),
  leaseNotFound: ofServer(STATUS.NOT_FOUND, 'requested lease not found'),
  leaseExists: ofServer(STATUS.FAILED_PRECONDITION, 'lease already exists'),
  ttlTooLarge: ofServer(OUT_OF_RANGE, 'too large lease TTL'),
  tooManyRequests: ofServer(STATUS.RESOURCE_EXHAUSTED, 'too many requests'),
  noLeader: ofServer(STATUS.UNAVAILABLE, 'no leader'),
  timedOut: ofServer(STATUS.UNAVAILABLE, 'request timed out'),
  authenticationFailed: ofServer(
    STATUS.INVALID_ARGUMENT,
    'authentication failed, invalid user ID or password',
  ),
  authenticationDisabled: ofServer(STATUS.FAILED_PRECONDITION, 'authentication is not enabled'),
  invalidToken: ofServer(STATUS.UNAUTHENTICATED, 'invalid auth token'),
  permissionDenied: ofServer(STATUS.PERMISSION_DENIED, 'permission denied'),
  notElected: new EtcdError(UNKNOWN, 'election: not leader'),
  nobodyElected: new EtcdError(UNKNOWN, 'election: no leader'),
  leaderMissing: new EtcdError(UNKNOWN, '"leader" field must be provided'),
} as const

/** The error for a waiter whose key is gone. etcd would let it proceed as if it held the lock. */
export const WAITER_GONE = lockkeeperError(
  STATUS.FAILED_PRECONDITION,
  'the lock was not granted: the key that waited for it was deleted, or its lease has ended; lock again, with a live lease',
)

/**
 * Refuses a prefix with keys outside the lock's queue. If they were hidden instead, each of their owners
 * would think it holds the lock.
 */
export const OTHER_KEYS = notServed('a prefix with keys other than NAME/LEASE, which are separate locks,')

const BY_CODE: Readonly<Partial<Record<CodeName, EtcdError>>> = {
  BUSY: ETCD_ERRORS.tooManyRequests,
  NOT_LEADER: ETCD_ERRORS.noLeader,
  // After these two refusals, the outcome of a write is unknown.
  NO_LEADER: ETCD_ERRORS.timedOut,
  STOPPING: ETCD_ERRORS.timedOut,
  SESSION_EXPIRED: ETCD_ERRORS.leaseNotFound,
  UNAUTHENTICATED: ETCD_ERRORS.invalidToken,
  PERMISSION_DENIED: ETCD_ERRORS.permissionDenied,
}

/** Creates an error that has no equivalent in etcd. */
export function lockkeeperError(status: number, text: string): EtcdError {
  return new EtcdError(status, `lockkeeper: ${text}`)
}

export function notServed(what: string): EtcdError {
  const server =
    "this server is Lockkeeper, a lock service that serves only etcd's locks, elections and leases"
  return new EtcdError(STATUS.UNIMPLEMENTED, `${what} is not supported: ${server}; see docs/use/etcd.md`)
}

/** Returns undefined for an unexpected error, which is a bug. */
export function asEtcdError(error: unknown): EtcdError | undefined {
  if (error instanceof EtcdError) return error
  if (!(error instanceof RefusalError)) return undefined
  return BY_CODE[error.code] ?? lockkeeperError(grpcStatus(error.code), error.message)
}

export function isRefusedAs(error: unknown, code: CodeName): boolean {
  return error instanceof RefusalError && error.code === code
}
