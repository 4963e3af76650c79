/**
 * Passes a lock between processes without ever leaving it free. The exporter passes it to an escrow session,
 * whose key is the secret; the adopter passes it from there to its own session. Each step is a release with a
 * successor. So each holder has an ordinary grant, with a greater token (P2) and its own lease (P6), and only
 * one adopter can succeed (P5).
 */

import { backoffMs } from '../../../platform/backoff.js'
import { pause } from '../../../platform/pause.js'
import { randomKey } from '../../../platform/random.js'
import {
  type AcquireRequest,
  ClaimMode,
  type NumberedRequest,
} from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { LockLostError, quote, RefusedError } from '../../errors.js'
import { toAcquireRequest } from '../../handles/claim-options.js'
import {
  type EscrowedClaim,
  ExportedLock,
  type ExportOptions,
  parseSecret,
} from '../../handles/exported-lock.js'
import { type HandleClass, type HeldClaim, releaseQuietly } from '../../handles/held-claim.js'
import { releaseOf } from '../../handles/operations.js'
import { assertKnown } from '../../known-options.js'
import { toWholeMs } from '../../options.js'
import { isSessionOver } from '../../refusals.js'
import { heldOf } from '../acquire.js'
import type { ClientContext } from '../context.js'

/** The highest priority, so that the successor is on the first page of any queue. */
const PRIORITY = 255
const EXPORT_SLOT = 1
const ADOPTER_SLOTS = 65_000
const POLL_FIRST_MS = 2
const POLL_MS_MAX = 100

/** See `Lock.export()`. `request` is the request for which `held` was granted. */
export async function exportLock(
  context: ClientContext,
  held: HeldClaim,
  request: AcquireRequest,
  options: ExportOptions,
): Promise<ExportedLock> {
  assertKnown(options, { ttlMs: true })
  const ttlMs = toWholeMs('ttlMs', options.ttlMs ?? 60_000)
  const { names, label, data, lockDelayMs, mode, reentrant, minHoldMs } = request
  if (mode !== ClaimMode.EXCLUSIVE || reentrant || minHoldMs > 0)
    throw new RefusedError(
      'INVALID',
      'only an exclusive lock without reentrant and minHoldMs can be exported',
    )
  held.assertHeld()
  const key = randomKey(context.secret)
  using escrow = context.escrow({ session: { id: 0, key }, ttlMs, label: 'exported lock', clusterId: '' })
  const { session, clusterId } = await escrow.attached
  try {
    const value = successorRequest(context, request)
    const granting = escrow.perform({ slot: EXPORT_SLOT, seq: 1, operation: { $case: 'acquire', value } })
    const successor = await queuedId(context, value, granting)
    held.assertHeld()
    const outcome = successor && (await Promise.race([held.releaseWith({ successor }), escrow.failed]))
    const granted = outcome === 'released' ? await granting : undefined
    if (granted?.$case !== 'acquire') throw LockLostError.of(held, 'before it was exported')
    return new ExportedLock({
      clusterId,
      id: session!.id,
      key,
      token: granted.value.token,
      names,
      label,
      data,
      lockDelayMs,
    })
  } catch (error) {
    await escrow.close()
    throw error
  }
}

export async function adoptLock<H extends HeldClaim>(
  context: ClientContext,
  Handle: HandleClass<H>,
  secret: string,
): Promise<H> {
  const claim = parseSecret(secret)
  const { id, key, clusterId, token, names } = claim
  const request = successorRequest(context, claim)
  using escrow = context.escrow({ session: { id, key }, ttlMs: 0, label: '', clusterId })
  const giveUp = new AbortController()
  let granting: Promise<H | null> | undefined
  try {
    await escrow.attached
    granting = context.acquire(Handle, request, { signal: giveUp.signal }).then(heldOf)
    const successor = await queuedId(context, request, Promise.race([granting, escrow.failed]))
    if (successor === undefined) throw notAdoptable(names)
    await escrow.perform(adoptionOf(token, successor))
    const [held] = await Promise.all([granting, escrow.close()])
    return held!
  } catch (error) {
    giveUp.abort()
    // If the lock was free, our request was granted without an adoption. Release it.
    await granting?.then(releaseQuietly, () => undefined)
    const isGone = error instanceof RefusedError && (isSessionOver(error) || error.code === 'NOT_HELD')
    throw isGone ? notAdoptable(names) : error
  }
}

/**
 * Builds the successor's request. A unique owner identifies it in the queue, and a wait limit removes it if
 * this process dies.
 */
function successorRequest(
  { secret, connectTimeoutMs }: ClientContext,
  { names, label, data, lockDelayMs }: Pick<EscrowedClaim, 'names' | 'label' | 'data' | 'lockDelayMs'>,
): AcquireRequest {
  const owner = `handoff ${randomKey(secret)}`
  // Wait less than the handoff's own timeout, so that a suspended name is reported as a lock timeout, not an
  // outage.
  const waitMs = connectTimeoutMs * 0.8
  return toAcquireRequest(names, { label, data, owner, priority: PRIORITY, waitMs }, { lockDelayMs })
}

/**
 * Builds the release that passes the lock to an adopter. Adopters share the escrow session, so each derives
 * its slot and seq from its claim's id.
 */
function adoptionOf(token: number, successor: number): NumberedRequest {
  const slot = EXPORT_SLOT + 1 + (successor % ADOPTER_SLOTS)
  return { slot, seq: successor, operation: releaseOf(token, { successor }) }
}

/**
 * Resolves with the claim's id once it is queued, or with undefined if it was granted instead. Rejects as
 * `granting` does.
 */
async function queuedId(
  context: ClientContext,
  { names, owner }: AcquireRequest,
  granting: Promise<unknown>,
): Promise<number | undefined> {
  const decided = new AbortController()
  const onDecided = (): void => decided.abort()
  granting.then(onDecided, onDecided)
  for (let n = 0; !decided.signal.aborted; n++) {
    await pause(context.clock, backoffMs(n, POLL_FIRST_MS, POLL_MS_MAX, context.random), decided.signal)
    for await (const claim of context.claims(names[0]!, 'waiters')) if (claim.owner === owner) return claim.id
  }
  await granting
  return undefined
}

function notAdoptable(names: readonly string[]): RefusedError {
  const reasons = 'it has been adopted, has expired, was taken by force, or belongs to another user'
  return new RefusedError('NOT_HELD', `the exported lock on ${quote(names)} cannot be adopted: ${reasons}`)
}
