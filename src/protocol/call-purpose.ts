import { ABSENT, type ReadKeysRequest, type SwapRequest } from './key-calls.js'
import type { LinkedMethod } from './link.js'
import { type CallPurpose, OPERATIONS } from './operations.js'

/** A method's purpose, or a function that returns true if a request's purpose is 'keeps'. */
type PurposeRow = { readonly purpose: CallPurpose | ((request: never) => boolean) }

const KEEPS: PurposeRow = { purpose: 'keeps' }
const TAKES: PurposeRow = { purpose: 'takes' }

const CALLS: Readonly<Record<LinkedMethod, PurposeRow>> = {
  ...OPERATIONS,
  keepAliveSessions: KEEPS,
  renewLease: KEEPS,
  revokeLease: KEEPS,
  // Health checks and metrics pass under overload, so that a busy node is not mistaken for a dead one.
  readiness: KEEPS,
  metrics: KEEPS,
  swap: { purpose: writesOnlyExistingKeys },
  readKeys: { purpose: isReadOfHolder },
  attach: TAKES,
  openSession: TAKES,
  getName: TAKES,
  listClaims: TAKES,
  listNames: TAKES,
  listSessions: TAKES,
  listSchedules: TAKES,
  watch: TAKES,
  backup: TAKES,
  getStatus: TAKES,
  listMembers: TAKES,
  addMember: TAKES,
  updateMember: TAKES,
  promoteMember: TAKES,
  removeMember: TAKES,
  transferLeadership: TAKES,
  getAccessPolicy: TAKES,
  setAccessPolicy: TAKES,
  endSession: TAKES,
  setResultQuota: TAKES,
  listResultUsers: TAKES,
  forgetResults: TAKES,
  getDiagnostics: TAKES,
  setLogLevel: TAKES,
  revokeCertificates: TAKES,
  listRevocations: TAKES,
  checkAccess: TAKES,
  watchKeys: TAKES,
  watchFreed: TAKES,
  getLease: TAKES,
  grantLease: TAKES,
}

const SESSION_CALLS: ReadonlySet<string> = new Set([
  ...Object.keys(OPERATIONS),
  ...([
    'attach',
    'openSession',
    'keepAliveSessions',
    'grantLease',
    'renewLease',
    'swap',
  ] satisfies LinkedMethod[]),
])

/** True if the call uses a session. etcd leases and Redis keys count as sessions. */
export function usesSession(method: LinkedMethod): boolean {
  return SESSION_CALLS.has(method)
}

/**
 * Classifies a call for load shedding.
 * @param request the decoded request, needed only for `swap` and `readKeys`
 */
export function purposeOf(method: LinkedMethod, request?: object): CallPurpose {
  const { purpose } = CALLS[method]
  if (typeof purpose === 'string') return purpose
  return request !== undefined && purpose(request as never) ? 'keeps' : 'takes'
}

function writesOnlyExistingKeys({ keys }: SwapRequest): boolean {
  const written = keys.filter(({ write }) => write !== undefined)
  return written.length > 0 && written.every(({ seen }) => seen !== ABSENT)
}

function isReadOfHolder({ keys, queues, isConfirmed, isOfHolder = false }: ReadKeysRequest): boolean {
  // An empty read checks a new connection's credential. Load shedding spares it, because the client may have
  // connected to release a key.
  return !isConfirmed || isOfHolder || keys.length + queues.length === 0
}
