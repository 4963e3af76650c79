import { ABSENT, type ReadKeysRequest, type SwapRequest } from './key-calls.js'
import type { LinkedMethod } from './link.js'
import { type CallPurpose, OPERATIONS } from './operations.js'

/** A row that is a function returns whether its request keeps: see `CallPurpose`. */
type PurposeRow = { readonly purpose: CallPurpose | ((request: never) => boolean) }

const KEEPS: PurposeRow = { purpose: 'keeps' }
const TAKES: PurposeRow = { purpose: 'takes' }

const CALLS: Readonly<Record<LinkedMethod, PurposeRow>> = {
  ...OPERATIONS,
  keepAliveSessions: KEEPS,
  renewLease: KEEPS,
  revokeLease: KEEPS,
  // A full node must not be taken for a dead one.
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

/** The leases of etcd clients and the keys of Redis clients count as sessions. */
export function usesSession(method: LinkedMethod): boolean {
  return SESSION_CALLS.has(method)
}

/** @param request the decoded request. Only `swap` and `readKeys` need it, and the gateway makes those itself. */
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
  // A read of nothing checks the credential of a new connection, which may have come to release a key.
  return !isConfirmed || isOfHolder || keys.length + queues.length === 0
}
