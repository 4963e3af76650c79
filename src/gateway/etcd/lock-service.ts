/**
 * etcd's Lock service, and the waiting that it shares with Election. The revision in a grant's header is the
 * fencing token.
 */
import { ABSENT, type KeyId, type KeyWrite, type LeaseId } from '../../protocol/key-calls.js'
import { CALLER_LEFT, STATUS } from '../../protocol/refusal.js'
import { asEtcdError, ETCD_ERRORS, WAITER_GONE } from './etcd-error.js'
import type { KeyCore } from './key-core.js'
import { bytesOf, NO_LEASE, nameOf, queueKeyOf } from './key-names.js'
import { grantLease } from './leases.js'
import { txn } from './txn.js'
import { EMPTY, headerAt } from './view.js'
import type {
  EtcdContendRequest,
  EtcdHeaderResponse,
  EtcdLockResponse,
  EtcdUnlockRequest,
} from './wire/etcd.js'

/** The TTL of the lease that etcd creates for a request without a lease. */
const DEFAULT_TTL = '60'
/** A call gives up after this many conflicts with other calls for the same lease and name. */
const PUTS_MAX = 16

export interface GrantedKey {
  readonly id: KeyId
  readonly lease: LeaseId
  readonly createRevision: number
  readonly token: number
}

export async function lock(
  core: KeyCore,
  request: EtcdContendRequest,
  signal: AbortSignal,
): Promise<EtcdLockResponse> {
  const { id, token } = await contend(core, request, undefined, signal)
  return { header: headerAt(token), key: bytesOf(id) }
}

export async function unlock(core: KeyCore, { key }: EtcdUnlockRequest): Promise<EtcdHeaderResponse> {
  const request = { $case: 'delete', value: { key, rangeEnd: EMPTY, prevKv: false } } as const
  const { header } = await txn(core, { compares: [], success: [{ request }], failure: [] }, true)
  return { header }
}

/**
 * Resolves when the lease's queue key is granted. If `value` is undefined, an existing key keeps its value.
 *
 * A failed call removes its key. But clients retry, also at other nodes, and the first call may learn of its
 * cancellation after the retry has succeeded. So a call succeeds only after its own put, and removes the key
 * only if nobody has put it since.
 */
export async function contend(
  core: KeyCore,
  request: EtcdContendRequest,
  value: Buffer | undefined,
  signal: AbortSignal,
): Promise<GrantedKey> {
  const name = nameOf(request.name)
  const lease =
    request.lease === NO_LEASE
      ? (await grantLease(core, { id: NO_LEASE, ttl: DEFAULT_TTL })).id
      : request.lease
  const id = queueKeyOf(name, lease)
  let key = { modRevision: ABSENT, createRevision: 0 }
  /** The revision of the put that this call undoes if it fails. */
  let own: number | undefined
  try {
    for (let puts = 0; puts < PUTS_MAX; puts++) {
      if (signal.aborted) throw CALLER_LEFT
      const isNew = key.modRevision === ABSENT
      const lifetime = { kind: 'lease', lease } as const
      const write = {
        kind: 'put',
        value: value ?? (isNew ? EMPTY : undefined),
        lifetime,
        isNewHolder: false,
      } as const
      const reply = await swapKey(core, id, key.modRevision, write)
      if (reply.outcome === 'changed') {
        key = reply.keys[0]!
        continue
      }
      const { revision, token } = reply.keys[0]!
      const createRevision = isNew ? revision : key.createRevision
      own = isNew || token === 0 ? revision : undefined
      const granted =
        token > 0 ? { modRevision: revision, token } : await grantOf(core, id, createRevision, signal)
      if (signal.aborted) throw CALLER_LEFT
      if (granted.modRevision === revision) return { id, lease, createRevision, token: granted.token }
      key = { modRevision: granted.modRevision, createRevision }
    }
    throw ETCD_ERRORS.tooManyRequests
  } catch (error) {
    const seen = own
    if (seen !== undefined) await core.keepTrying(() => withdraw(core, id, seen))
    throw error
  }
}

/** Removes the key. Resolves with false after a transient failure. */
async function withdraw(core: KeyCore, id: KeyId, seen: number): Promise<boolean> {
  try {
    await swapKey(core, id, seen, { kind: 'remove' })
    return true
  } catch (cause) {
    const error = asEtcdError(cause)
    return error?.status !== STATUS.UNAVAILABLE && error !== ETCD_ERRORS.tooManyRequests
  }
}

export function swapKey(core: KeyCore, id: KeyId, seen: number, write: KeyWrite) {
  return core.call('swap', { keys: [{ ...id, seen, write }], label: core.label })
}

async function grantOf(
  core: KeyCore,
  id: KeyId,
  createRevision: number,
  signal: AbortSignal,
): Promise<{ readonly modRevision: number; readonly token: number }> {
  for await (const { keys } of core.watch({ keys: [id], queues: [], needsLeader: true }, signal)) {
    if (keys[0]!.createRevision !== createRevision) break
    if (keys[0]!.isGranted) return keys[0]!
  }
  throw WAITER_GONE
}
