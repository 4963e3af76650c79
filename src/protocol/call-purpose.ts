import { ABSENT, type ReadKeysRequest, type SwapRequest } from './key-calls.js'

/**
 * A call *keeps* if it renews, extends, releases or cancels, or is a read that a holder needs for that. Every other call
 * *takes*. A lock expires without renewals, and a release makes room, so limits on calls spare those that keep.
 */
export type CallPurpose = 'keeps' | 'takes'

const KEEPING_CALLS: ReadonlySet<string> = new Set([
  'keepAlive',
  'keepAliveSessions',
  'renewLease',
  'revokeLease',
  'closeSession',
  'release',
  'cancel',
  // A full node must not be taken for a dead one.
  'readiness',
  'metrics',
])

/**
 * @param name the name of a call, or of an operation of `Attach`
 * @param request the decoded request. Only `swap` and `readKeys` need it, and the gateway makes those itself.
 */
export function purposeOf(name: string, request?: object): CallPurpose {
  return KEEPING_CALLS.has(name) || (request !== undefined && keepsKeys(name, request)) ? 'keeps' : 'takes'
}

function keepsKeys(name: string, request: object): boolean {
  if (name === 'swap') {
    const written = (request as SwapRequest).keys.filter(({ write }) => write !== undefined)
    return written.length > 0 && written.every(({ seen }) => seen !== ABSENT)
  }
  if (name !== 'readKeys') return false
  const { keys, queues, isConfirmed, isOfHolder = false } = request as ReadKeysRequest
  // A read of nothing checks the credential of a new connection, which may have come to release a key.
  return !isConfirmed || isOfHolder || keys.length + queues.length === 0
}
