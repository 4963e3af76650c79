/**
 * Checks the writes of a swap whose comparison has succeeded. The checks change nothing, and no write can
 * fail after them.
 */

import { hasLeftoverFirst } from '../backlog/leftovers.js'
import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import { isVacant, useOf } from '../claims/grant-rule.js'
import type { KeyStep, Principal, Refused } from '../commands/command.js'
import { DEFAULT_ACQUIRE_OPTIONS, DEFAULT_MODE } from '../commands/generated.js'
import { LIMITS } from '../commands/limits.js'
import * as refusals from '../commands/refusals.js'
import { QUEUE_KEY_STAYS } from '../commands/validate-swap.js'
import { heapBytesOf } from '../held-bytes.js'
import type { Claim } from '../names/queues.js'
import { isRenewable, type Session } from '../sessions/sessions.js'

export interface PlannedWrite {
  /** With `succeed`, a new claim replaces the old one. */
  readonly kind: 'compare' | 'remove' | 'create' | 'update' | 'succeed'
  readonly step: KeyStep
  /** The claim of the key before the write. */
  readonly old: Claim | undefined
  /** True if the old claim belongs to another user. */
  readonly isForced: boolean
  /** The lease of the key after a put, or undefined if the key has its own session. */
  readonly lease: Session | undefined
}

/** What the writes of a swap add. Removals are not subtracted, except for a claim that a write replaces. */
interface Growth {
  sessions: number
  names: number
  waiters: number
  dataHeapBytes: number
}

export function planSwap(
  lifecycle: ClaimLifecycle,
  adapter: Session,
  steps: readonly KeyStep[],
  claims: readonly (Claim | undefined)[],
): readonly PlannedWrite[] | Refused {
  const writes: PlannedWrite[] = []
  for (const [k, step] of steps.entries()) {
    const write = planWrite(lifecycle, adapter, step, claims[k])
    if (write.kind === 'refused') return write
    const refused = checkName(lifecycle, write)
    if (refused !== undefined) return refused
    writes.push(write)
  }
  return checkGrowth(lifecycle, adapter, writes) ?? writes
}

function planWrite(
  lifecycle: ClaimLifecycle,
  { principal }: Session,
  step: KeyStep,
  old: Claim | undefined,
): PlannedWrite | Refused {
  const { sessions, at } = lifecycle
  const { action } = step
  if (action === 'compare') return { kind: action, step, old, isForced: false, lease: undefined }
  const owner = old && sessions.get(old.session)
  const isForced = owner !== undefined && owner.principal.name !== principal.name
  const denied = isForced ? denialOfForce(lifecycle, principal, step) : undefined
  if (denied !== undefined) return denied
  if (action === 'remove') return { kind: action, step, old, isForced, lease: undefined }
  const leaseId = step.lease === '' && step.ttlMs === undefined ? owner!.lease : step.lease
  const lease = leaseId === '' ? undefined : sessions.withLease(leaseId)
  if (leaseId !== '' && (lease === undefined || !isRenewable(lease, at))) return refusals.LEASE_GONE
  if (lease !== undefined && lease.principal.name !== principal.name) return refusals.LEASE_FOREIGN
  if (owner === undefined) return { kind: 'create', step, old, isForced, lease }
  const isSameHolder = action === 'put' && !isForced && owner.lease === leaseId
  return { kind: isSameHolder ? 'update' : 'succeed', step, old, isForced, lease }
}

/**
 * Checks the permissions for writing another user's key. Taking it over and keeping its value also needs
 * `read`, because the new owner could see that value.
 */
function denialOfForce(
  { access: { rules }, rules: { takeoverNeedsRead } }: ClaimLifecycle,
  principal: Principal,
  { action, name, value }: KeyStep,
): Refused | undefined {
  const needsRead = takeoverNeedsRead && action !== 'remove' && value === undefined
  return (
    rules.check(principal, 'force', [name]) ??
    (needsRead ? rules.check(principal, 'read', [name]) : undefined)
  )
}

function checkName(
  lifecycle: ClaimLifecycle,
  { kind, step: { name, key } }: PlannedWrite,
): Refused | undefined {
  const queue = kind === 'create' || kind === 'succeed' ? lifecycle.claims.queues.get(name) : undefined
  if (queue === undefined) return undefined
  if (kind === 'succeed' && key !== '') return refusals.refuse('INVALID', QUEUE_KEY_STAYS)
  if (kind === 'succeed' && queue.isBlocked) return refusals.suspended(name, queue.suspension?.note ?? '')
  if (kind === 'create' && key === '' && !isVacant(queue)) return refusals.LEFTOVERS_IN_THE_WAY
  const options = DEFAULT_ACQUIRE_OPTIONS
  const refused = lifecycle.claims.checkRoom({ names: [name], mode: DEFAULT_MODE, options }, lifecycle.rules)
  if (refused !== undefined)
    return hasLeftoverFirst(lifecycle, [name]) ? refusals.LEFTOVERS_IN_THE_WAY : refused
  if (queue.storedResult === undefined) return undefined
  const { fingerprint } = queue.storedResult
  return refusals.otherUse(name, useOf({ mode: DEFAULT_MODE, options: { ...options, fingerprint } }))
}

function checkGrowth(
  lifecycle: ClaimLifecycle,
  { principal }: Session,
  writes: readonly PlannedWrite[],
): Refused | undefined {
  const { sessions, claims, access, rules } = lifecycle
  const more = growthOf(lifecycle, writes)
  const quota = access.rules.quotaOf(principal)
  const { names = 0, waiters = 0 } = sessions.usages.get(principal.name) ?? {}
  const exceeds = (count: number, added: number, max: number): boolean =>
    added > 0 && max > 0 && count + added > max
  if (exceeds(claims.size, more.names, LIMITS.claimsMax))
    return refusals.limitReached('claims in the cluster', LIMITS.claimsMax)
  if (exceeds(claims.dataHeapBytes, more.dataHeapBytes, LIMITS.dataHeapBytesMax))
    return refusals.limitReached('bytes of data in the cluster', LIMITS.dataHeapBytesMax)
  if (exceeds(names, more.names, quota.names)) return refusals.limitReached('names of this user', quota.names)
  if (exceeds(waiters, more.waiters, quota.waiters))
    return refusals.limitReached('waiting claims of this user', quota.waiters, 'try again later')
  const added = writes.filter(({ kind }) => kind === 'create' || kind === 'succeed')
  if (added.some(({ lease }) => lease && lease.claims.size + added.length > LIMITS.claimsPerSessionMax))
    return refusals.limitReached('claims per session', LIMITS.claimsPerSessionMax)
  return more.sessions === 0
    ? undefined
    : sessions.checkRoom(principal.name, more.sessions, quota, rules.leftovers)
}

function growthOf({ sessions, claims }: ClaimLifecycle, writes: readonly PlannedWrite[]): Growth {
  const more = { sessions: 0, names: 0, waiters: 0, dataHeapBytes: 0 }
  for (const { kind, step, old, isForced, lease } of writes) {
    if (kind === 'compare' || kind === 'remove') continue
    if (step.value !== undefined) more.dataHeapBytes += heapBytesOf(step.value) - (old?.dataHeapBytes ?? 0)
    if (kind === 'update') continue
    const isReplacingOwn = old !== undefined && !isForced
    if (!isReplacingOwn) more.names++
    if (lease === undefined && !(isReplacingOwn && sessions.get(old.session)!.use === 'key')) more.sessions++
    if (kind === 'create' && !isVacant(claims.queues.get(step.name))) more.waiters++
  }
  return more
}
