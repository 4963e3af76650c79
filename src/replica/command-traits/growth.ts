/** Whether a command would make the state larger. A node that is short of memory or disk space asks before it proposes one. */
import type { Acquire, KeyStep, Release, RequestId, Update } from '../../machine/commands/command.js'
import { BYTES, promisedBytes, textBytes } from '../../machine/held-bytes.js'
import { createsKey, isPut } from '../../machine/keys/steps.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { isPlainRelease } from '../../machine/requests.js'

/** When memory runs low, sessions with this much of either are refused first: a client that leaks does not stop the others. */
export const LARGE_SESSION = { claims: 100, slots: 1_024 } as const
/** Slots that a session may use during a shortage beyond two for each of its claims. */
const SPARE_SLOTS = 64

/** There are few such sessions, and each has one slot. */
export function isOfOperator({ session }: RequestId, { sessions }: ReadonlyMachine): boolean {
  return sessions.get(session)?.use === 'operator'
}

/** An attribute of a name that is not in use relieves nothing, and there could be any number of those. */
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
 * A copy of what is in the log adds nothing. It must pass, because a client that moves to this node while it waits in a queue is
 * notified of its grant here.
 */
export function isNew({ session, slot, seq }: RequestId, { sessions }: ReadonlyMachine): boolean {
  return seq > (sessions.get(session)?.slots.get(slot)?.seq ?? 0)
}

/** Each slot remembers a reply, whatever was asked in it. */
export function takesSlot({ session, slot }: RequestId, { sessions }: ReadonlyMachine): boolean {
  const slots = sessions.get(session)?.slots
  return slots !== undefined && slots.get(slot) === undefined
}

export function takesNeedlessSlot(request: RequestId, machine: ReadonlyMachine): boolean {
  if (!takesSlot(request, machine)) return false
  const { slots, claims } = machine.sessions.get(request.session)!
  return slots.size > 2 * claims.size + SPARE_SLOTS
}

/** A refusal may be longer than the reply that it replaces in its slot. */
export function storesReply(request: RequestId, machine: ReadonlyMachine): boolean {
  if (machine.sessions.get(request.session) === undefined) return false
  return takesSlot(request, machine) || isNew(request, machine)
}

/** The node keeps a request for each copy of an acquire that waits. */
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

/** A release that can't fail must pass: its client would repeat it in the same slot forever. */
export function releaseTakesNeedlessSlot(request: Release, machine: ReadonlyMachine): boolean {
  const isSure =
    isPlainRelease(request) && machine.claims.withToken(request.token)?.session === request.session
  return !isSure && takesNeedlessSlot(request, machine)
}

export function releaseTakesMemory(request: Release, machine: ReadonlyMachine): boolean {
  if (!storesReply(request, machine)) return false
  if (takesSlot(request, machine) || !isPlainRelease(request)) return true
  // The refusal for a claim that was lost by force repeats the note. The other refusals of a plain release are constants.
  return machine.sessions.get(request.session)!.losses.some(({ token }) => token === request.token)
}

/** A key that leaves its lease gets a session of its own. */
export function growsKey(step: KeyStep, { keys }: ReadonlyMachine): boolean {
  if (!isPut(step)) return false
  const known = createsKey(step) ? undefined : keys.get(step.name, step.key)
  if (known === undefined) return createsKey(step)
  return (step.value?.length ?? 0) > known.data.length || (known.lease !== '' && step.ttlMs !== undefined)
}

/** Whether the cooldowns and the result that a release leaves take more memory than the claim that it ends, with what is promised to that. */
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
