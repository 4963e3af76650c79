/**
 * Predicts whether a command would make the state larger. A node that is low on memory or disk space checks
 * this before proposing.
 */
import type { Acquire, KeyStep, Release, RequestId, Update } from '../../machine/commands/command.js'
import { BYTES, promisedBytes, textBytes } from '../../machine/held-bytes.js'
import { createsKey, isPut } from '../../machine/keys/steps.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { isPlainRelease } from '../../machine/requests.js'

/**
 * When memory runs low, sessions with this many claims or slots are refused first, so that a leaking client
 * does not stop others.
 */
export const LARGE_SESSION = { claims: 100, slots: 1_024 } as const
/** When memory or disk space is low, a session may use two slots for each of its claims, plus this many. */
const SPARE_SLOTS = 64

/**
 * True for a request of an operator's session. Such sessions are few and have one slot each, so they can be
 * admitted during a shortage.
 */
export function isOfOperator({ session }: RequestId, { sessions }: ReadonlyMachine): boolean {
  return sessions.get(session)?.use === 'operator'
}

/**
 * An operator's request is exempt from shortages only if its name is in use. Requests for unused names free
 * nothing, and could be countless.
 */
export function isOfOperatorOnUsedName(
  request: RequestId & { readonly name: string },
  machine: ReadonlyMachine,
): boolean {
  return isOfOperator(request, machine) && machine.claims.queues.get(request.name) !== undefined
}

export function isOfLargeSession(request: RequestId, { sessions }: ReadonlyMachine): boolean {
  const session = sessions.get(request.session)
  if (session === undefined || session.use === 'adapter') return false
  return session.claims.size >= LARGE_SESSION.claims || session.slots.size >= LARGE_SESSION.slots
}

/**
 * False for a retry of a request that is already applied. A retry adds nothing, and must be admitted so that
 * a waiting client that moves to this node learns of its grant.
 */
export function isNew({ session, slot, seq }: RequestId, { sessions }: ReadonlyMachine): boolean {
  return seq > (sessions.get(session)?.slots.get(slot)?.seq ?? 0)
}

/** True if the request uses a new slot. That takes memory, because every slot stores a reply. */
export function takesSlot({ session, slot }: RequestId, { sessions }: ReadonlyMachine): boolean {
  const slots = sessions.get(session)?.slots
  return slots !== undefined && slots.get(slot) === undefined
}

export function takesNeedlessSlot(request: RequestId, machine: ReadonlyMachine): boolean {
  if (!takesSlot(request, machine)) return false
  const { slots, claims } = machine.sessions.get(request.session)!
  return slots.size > 2 * claims.size + SPARE_SLOTS
}

/**
 * True if the request stores a reply. That may take memory even in a used slot, because the new reply can be
 * longer than the old.
 */
export function storesReply(request: RequestId, machine: ReadonlyMachine): boolean {
  if (machine.sessions.get(request.session) === undefined) return false
  return takesSlot(request, machine) || isNew(request, machine)
}

/** A retry of a waiting acquire takes memory too, because the node keeps a pending request for each retry. */
export function acquireTakesMemory(request: Acquire, machine: ReadonlyMachine): boolean {
  const slot = machine.sessions.get(request.session)?.slots.get(request.slot)
  return slot?.reply.kind === 'queued' || storesReply(request, machine)
}

export function updateGrows(request: Update, machine: ReadonlyMachine): boolean {
  const before = machine.claims.withToken(request.token)?.data ?? ''
  return request.data.length > before.length || takesNeedlessSlot(request, machine)
}

export function releaseGrows(request: Release, machine: ReadonlyMachine): boolean {
  return leavesMore(request, machine) || releaseTakesNeedlessSlot(request, machine)
}

/**
 * Like `takesNeedlessSlot`, but false for a release that is certain to succeed. If refused, its client would
 * retry it in the same slot forever.
 */
export function releaseTakesNeedlessSlot(request: Release, machine: ReadonlyMachine): boolean {
  const isSure =
    isPlainRelease(request) && machine.claims.withToken(request.token)?.session === request.session
  return !isSure && takesNeedlessSlot(request, machine)
}

export function releaseTakesMemory(request: Release, machine: ReadonlyMachine): boolean {
  if (!storesReply(request, machine)) return false
  if (takesSlot(request, machine) || !isPlainRelease(request)) return true
  // A plain release needs memory only if its claim was lost: the stored refusal may then include the note of
  // a force-release.
  return machine.sessions.get(request.session)!.losses.some(({ token }) => token === request.token)
}

/** True if the step creates a key, lengthens its value, or moves it from a lease to a session of its own. */
export function growsKey(step: KeyStep, { keys }: ReadonlyMachine): boolean {
  if (!isPut(step)) return false
  const known = createsKey(step) ? undefined : keys.get(step.name, step.key)
  if (known === undefined) return createsKey(step)
  return (step.value?.length ?? 0) > known.data.length || (known.lease !== '' && step.ttlMs !== undefined)
}

/**
 * True if the cooldowns and the result that a release leaves behind take more memory than the claim and its
 * `promisedBytes`.
 */
function leavesMore({ token, cooldownMs, result }: Release, { claims, sessions }: ReadonlyMachine): boolean {
  const claim = claims.withToken(token)
  if (claim === undefined) return false
  const { names, data } = claim
  const user = sessions.get(claim.session)!.principal.name
  const attributes = (cooldownMs > 0 ? names.length : 0) + (result === undefined ? 0 : 1)
  return (
    attributes * (BYTES.nameAttribute + textBytes(user)) + textBytes(result?.result ?? '') >
    BYTES.claim + names.length * BYTES.place + textBytes(data) + promisedBytes(claim, user)
  )
}
