import type { Command, KeyStep, Release } from '../../machine/commands/command.js'
import { BYTES, promisedBytes, textBytes } from '../../machine/held-bytes.js'
import { createsKey, isPut } from '../../machine/keys/steps.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { isPlainRelease } from '../../machine/requests.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { ReplyListener } from '../../replica/proposals/proposals.js'
import type { ServiceContext } from '../service-context.js'

/**
 * Proposes a command, or returns a refusal if there is no room. That is always `BUSY`, which invites a retry: the command
 * may be a copy of one in the log, and only the state machine knows the reply to that.
 */
export function submit(
  {
    reserves,
    proposals,
    replica,
    lateRenewals,
    sessionBudget,
  }: Pick<ServiceContext, 'reserves' | 'proposals' | 'replica' | 'lateRenewals' | 'sessionBudget'>,
  command: Command,
  listener: ReplyListener,
): RefusalError | undefined {
  if (command.op === 'keepAlive') lateRenewals.onRenewal(command.session)
  if (command.op === 'keepAliveSessions')
    for (const { session } of command.sessions) lateRenewals.onRenewal(session)
  const { shortage, nearShortage, criticalShortage } = reserves
  if (shortage !== undefined && growsState(command, replica.machine))
    return new RefusalError(
      'BUSY',
      `nothing new is accepted because of ${shortage}. Releases and renewals are accepted; send the same request again later`,
    )
  if (criticalShortage !== undefined && takesMemory(command, replica.machine))
    return new RefusalError(
      'BUSY',
      `this node accepts nothing that takes memory because of ${criticalShortage}. Send the same request again later, or to another node`,
    )
  if (nearShortage !== undefined && growsLargeSession(command, replica.machine))
    return new RefusalError(
      'BUSY',
      `sessions with ${LARGE_SESSION.claims} claims or more, or with ${LARGE_SESSION.slots} slots, may not grow because of ${nearShortage}. Send the same request again later`,
    )
  const reservation = sessionBudget.reserve(command, listener)
  if (reservation instanceof RefusalError) return reservation
  if (proposals.submit(command, reservation ?? listener)) return undefined
  reservation?.release()
  return tooManyInProgress()
}

function tooManyInProgress(): RefusalError {
  return new RefusalError(
    'BUSY',
    'too many requests are in progress at this node; send the same request again later',
  )
}

/** When memory runs low, sessions with this much of either are refused first: a client that leaks does not stop the others. */
const LARGE_SESSION = { claims: 100, slots: 1_024 } as const

function growsLargeSession(command: Command, machine: ReadonlyMachine): boolean {
  const session = 'slot' in command ? machine.sessions.get(command.session) : undefined
  if (session === undefined || session.use === 'adapter') return false
  if (session.claims.size < LARGE_SESSION.claims && session.slots.size < LARGE_SESSION.slots) return false
  return 'names' in command ? growsState(command, machine) : takesNeedlessSlot(command, machine)
}

/** Slots that a session may use during a shortage beyond two for each of its claims. */
const SPARE_SLOTS = 64

/**
 * Whether the cluster would keep more afterwards than before. A copy of what is in the log does not add anything; it must pass, because a
 * client that moves to this node while it waits in a queue is notified of its grant here.
 */
function growsState(command: Command, machine: ReadonlyMachine): boolean {
  const { sessions, claims } = machine
  if (command.op === 'openSession') return sessions.withKey(command.key) === undefined
  if (command.op === 'grantLease') return true
  if (command.op === 'swap') return command.steps.some((step) => growsKey(step, machine))
  if (!('slot' in command)) return false
  const seq = sessions.get(command.session)?.slots.get(command.slot)?.seq
  if ('names' in command || command.op === 'suspend' || command.op === 'resize')
    return command.seq > (seq ?? 0)
  if (command.op === 'update' && command.data.length > (claims.withToken(command.token)?.data.length ?? 0))
    return true
  if (command.op === 'release' && leavesMore(command, machine)) return true
  return takesNeedlessSlot(command, machine)
}

/** A key that leaves its lease gets a session of its own. */
function growsKey(step: KeyStep, { keys }: ReadonlyMachine): boolean {
  if (!isPut(step)) return false
  const known = createsKey(step) ? undefined : keys.get(step.name, step.key)
  if (known === undefined) return createsKey(step)
  return (step.value?.length ?? 0) > known.data.length || (known.lease !== '' && step.ttlMs !== undefined)
}

/** Each slot remembers a reply, whatever was asked in it. */
function takesNeedlessSlot(command: Command, machine: ReadonlyMachine): boolean {
  if (!('slot' in command)) return false
  const session = machine.sessions.get(command.session)
  if (session === undefined || session.slots.get(command.slot) !== undefined) return false
  return !isSureRelease(command, machine) && session.slots.size > 2 * session.claims.size + SPARE_SLOTS
}

/** A release that can't fail. It must pass: its client would repeat it in the same slot forever. */
function isSureRelease(command: Command, { claims }: ReadonlyMachine): boolean {
  if (command.op !== 'release' || !isPlainRelease(command)) return false
  return claims.withToken(command.token)?.session === command.session
}

/**
 * What `growsState` lets pass adds up too: spare slots, a waiting request for each copy of an acquire, and a refusal that is longer
 * than the reply that it replaces in its slot.
 */
function takesMemory(command: Command, machine: ReadonlyMachine): boolean {
  if (growsState(command, machine)) return true
  // A node has no more slots for swaps than it has had calls in progress.
  if (!('slot' in command) || command.op === 'swap') return false
  const session = machine.sessions.get(command.session)
  if (session === undefined) return false
  const slot = session.slots.get(command.slot)
  if (slot === undefined || (command.op === 'acquire' && slot.reply.kind === 'queued')) return true
  if (command.seq <= slot.seq || command.op === 'cancel') return false
  if (command.op !== 'release' || !isPlainRelease(command)) return true
  // The refusal for a claim that was lost by force repeats the note. The other refusals of a plain release are constants.
  return session.losses.some(({ token }) => token === command.token)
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
