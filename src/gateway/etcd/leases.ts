/** etcd's Lease service, which counts TTLs in seconds. */
import { KEY_LIMITS } from '../../protocol/key-calls.js'
import { ETCD_ERRORS, isRefusedAs } from './etcd-error.js'
import type { KeyCore } from './key-core.js'
import { bytesOf, NO_LEASE } from './key-names.js'
import { headerAt } from './view.js'
import type {
  EtcdGrantRequest,
  EtcdHeaderResponse,
  EtcdLeaseRequest,
  EtcdLeaseResponse,
  EtcdTimeToLiveResponse,
} from './wire/etcd.js'

const SECOND_MS = 1_000
/** The same minimum as etcd's, whose Go client renews at most twice a second. */
const TTL_MIN = 2

export async function grantLease(core: KeyCore, request: EtcdGrantRequest): Promise<EtcdLeaseResponse> {
  const ttl = Math.max(TTL_MIN, Number(request.ttl))
  const ttlMs = ttl * SECOND_MS
  if (ttlMs > KEY_LIMITS.ttlMsMax) throw ETCD_ERRORS.ttlTooLarge
  const wanted = request.id === NO_LEASE ? '' : request.id
  try {
    const { revision, lease } = await core.call('grantLease', { lease: wanted, ttlMs, label: core.label })
    return { header: headerAt(revision), id: lease, ttl }
  } catch (error) {
    throw isRefusedAs(error, 'CONFLICT') ? ETCD_ERRORS.leaseExists : error
  }
}

export async function revokeLease(core: KeyCore, { id }: EtcdLeaseRequest): Promise<EtcdHeaderResponse> {
  const { revision, ttlMs } = await core.call('revokeLease', { lease: id })
  if (ttlMs === 0) throw ETCD_ERRORS.leaseNotFound
  return { header: headerAt(revision) }
}

/**
 * Replies with a TTL of 0 if the client may not renew the lease. An error would end the stream, which also
 * renews the client's other leases.
 */
export async function renewLease(core: KeyCore, { id }: EtcdLeaseRequest): Promise<EtcdLeaseResponse> {
  try {
    const { revision, ttlMs } = await core.call('renewLease', { lease: id })
    return { header: headerAt(revision), id, ttl: Math.floor(ttlMs / SECOND_MS) }
  } catch (error) {
    if (isRefusedAs(error, 'PERMISSION_DENIED')) return { header: headerAt(0), id, ttl: 0 }
    throw error
  }
}

export async function timeToLive(core: KeyCore, request: EtcdLeaseRequest): Promise<EtcdTimeToLiveResponse> {
  const { revision, ttlMs, ttlLeftMs, keys } = await core.call('getLease', { lease: request.id })
  return {
    header: headerAt(revision),
    id: request.id,
    ttl: ttlMs === 0 ? -1 : Math.floor(ttlLeftMs / SECOND_MS),
    grantedTtl: Math.floor(ttlMs / SECOND_MS),
    keys: request.keys ? keys.map(bytesOf) : [],
  }
}
