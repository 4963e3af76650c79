/**
 * Estimated memory of the machine's objects, computed from their content. So it is the same on every node, and is added
 * up as they come and go. Measured by the growth of the heap with 100,000 to 300,000 of each (Node 22, x64);
 * `test/cluster/large-state/held-bytes.test.ts` compares. The entries of maps are included.
 */

import { wordsMax } from './claims/permit-numbers.js'
import type { CommandReply, Notice } from './commands/command.js'
import { DEFAULT_ACQUIRE_OPTIONS, textSizeOfPrincipal } from './commands/generated.js'
import { LIMITS } from './commands/limits.js'
import type { Claim, NameAttribute } from './names/queues.js'
import {
  type ScheduleRecord,
  textSizeOfClaimRecord,
  textSizeOfMachineRecord,
  textSizeOfNotice,
  textSizeOfSessionRecord,
} from './records/generated.js'

export const BYTES = {
  /** A claim takes this much without its slot, its places and its texts. */
  claim: 400,
  /** A claim has one place for each of its names. */
  place: 64,
  /** A claim that is more than a plain lock takes this much more. */
  options: 150,
  /** A claim that has a run takes this much more. */
  work: 80,
  /** A claim that names an owner takes this much more. */
  owner: 340,
  /** The bytes of a claim that is a key; a queue key takes `queueKey` more. */
  key: 70,
  queueKey: 270,
  /** The bytes of the reply to a swap in a slot, and of each of its steps. */
  swapReply: 400,
  swapStep: 16,
  /** The bytes of the reply to `acquireAny` in a slot, and of each of its grants. */
  anyReply: 50,
  anyGrant: 64,
  /** A claim on a semaphore takes this much more. */
  semaphore: 710,
  /** Each permit takes this much in a claim, and in a grant that a slot stores, because the grant may keep the numbers after the release. */
  permit: 12,
  /** A word of `PermitNumbers`, with the spare room of their array. */
  permitWord: 16,
  /** The id of a claim in the grant queue, where it may outlast the claim. */
  queuedId: 10,
  /** A name, without its claims and attributes. */
  queue: 235,
  /** A request whose reply is stored takes this much, without the parts that only some replies have. */
  slot: 190,
  session: 810,
  /** A session whose client has a credential takes `principal` more, and `role` for each role in that. */
  principal: 100,
  role: 30,
  /** A claim that was lost by force, and is remembered for its session. */
  loss: 80,
  /** A cooldown, a suspension or a capacity. */
  nameAttribute: 210,
  /** A stored result without its texts. It takes more, but `queue` counts two lists of claims, which its name does not have. */
  storedResult: 90,
  /** A schedule without its texts, and each of its runs. */
  schedule: 1_500,
  run: 170,
  /** Each character of a text takes this much, or half of it if all characters are Latin. */
  character: 2,
} as const

const BEYOND_LATIN_1 = /[\u0100-\uffff]/

export function claimBytes(claim: Claim): number {
  const { names, options, mode, token, keyed } = claim
  let bytes = BYTES.claim + names.length * BYTES.place + textSizeOfClaimRecord(claim, textBytes)
  if (mode.kind === 'permits') bytes += BYTES.semaphore + (token === undefined ? 0 : permitsBytes(claim))
  if (keyed !== undefined)
    bytes += BYTES.key + (keyed.key === '' ? 0 : BYTES.queueKey + textBytes(names[0]!) + textBytes(keyed.key))
  if (options === DEFAULT_ACQUIRE_OPTIONS) return bytes
  if (claim.work !== undefined) bytes += BYTES.work
  return bytes + BYTES.options + (options.owner === '' ? 0 : BYTES.owner)
}

/** The part of `claimBytes` that a claim has only while it is held. */
export function permitsBytes({ mode }: Pick<Claim, 'mode'>): number {
  if (mode.kind !== 'permits') return 0
  return mode.permits * BYTES.permit + wordsMax(mode.permits, mode.capacity) * BYTES.permitWord
}

/** What the claim may add later, when nothing can refuse it: with its grant, and with the cooldowns that it leaves in the name of `user`. */
export function promisedBytes(
  claim: Pick<Claim, 'mode' | 'names' | 'options' | 'token'>,
  user: string,
): number {
  const { names, options, token } = claim
  const cooldowns = options.lockDelayMs + options.minHoldMs > 0 ? names.length : 0
  const cooldownBytes = BYTES.nameAttribute + textBytes(user) - BYTES.place
  return cooldowns * cooldownBytes + (token === undefined ? grantBytes(claim) : 0)
}

/** What the grant adds to the claim, and to the slot that stores it. */
export function grantBytes(claim: Pick<Claim, 'mode'>): number {
  return claim.mode.kind === 'permits' ? permitsBytes(claim) + claim.mode.permits * BYTES.permit : 0
}

/** The frequent refusals are shared by all slots, and none of them has a longer message. */
const SHARED_MESSAGE_MAX = 140

export function slotBytes({ reply }: { readonly reply: CommandReply }): number {
  if (reply.kind === 'granted') return BYTES.slot + (reply.permitNumbers?.length ?? 0) * BYTES.permit
  if (reply.kind === 'grantedAny') return BYTES.slot + BYTES.anyReply + reply.grants.length * BYTES.anyGrant
  if (reply.kind === 'swapped') return BYTES.slot + BYTES.swapReply + reply.tokens.length * BYTES.swapStep
  const hasOwnMessage = reply.kind === 'refused' && reply.message.length > SHARED_MESSAGE_MAX
  return hasOwnMessage ? BYTES.slot + textBytes(reply.message) : BYTES.slot
}

export function sessionBytes(session: Parameters<typeof textSizeOfSessionRecord>[0]): number {
  const { losses, lease, principal } = session
  // The id of a lease is short, and has no share of its own.
  const texts = textSizeOfSessionRecord(session, textBytes) - textBytes(lease)
  const bytes = BYTES.session + losses.length * BYTES.loss + texts
  return principal.name === ''
    ? bytes - textSizeOfPrincipal(principal, textBytes)
    : bytes + BYTES.principal + principal.roles.length * BYTES.role
}

export function lossBytes(losses: readonly Notice[]): number {
  return losses.reduce((bytes, loss) => bytes + BYTES.loss + textSizeOfNotice(loss, textBytes), 0)
}

/** Includes the name, which may have no claim that counts it. The text of a result counts with the size that it really has. */
export function nameAttributeBytes(attribute: NameAttribute): number {
  const texts = textSizeOfMachineRecord(attribute, textBytes)
  if (attribute.kind !== 'storedResult') return texts + BYTES.nameAttribute
  return texts + BYTES.storedResult + attribute.dataHeapBytes - textBytes(attribute.data)
}

export function scheduleBytes(schedule: ScheduleRecord): number {
  return BYTES.schedule + schedule.runs.length * BYTES.run + textSizeOfMachineRecord(schedule, textBytes)
}

export function textBytes(text: string): number {
  return text.length * BYTES.character
}

/** What V8 needs for this text: one character beyond Latin-1 makes all of them take two bytes. */
export function heapBytesOf(data: string): number {
  return data !== '' && BEYOND_LATIN_1.test(data) ? textBytes(data) : data.length
}

/** What a stored result of this size counts as in the quota of results. */
export function quotaBytesOf(dataHeapBytes: number, description = ''): number {
  return Math.max(LIMITS.resultBytesMin, dataHeapBytes) + heapBytesOf(description)
}

/** What a claim for work that is done once reserves in that quota: the room for the record of an unknown outcome. */
export function reservationOf({ options, work }: Pick<Claim, 'options' | 'work'>): number {
  return options.fingerprint === undefined ? 0 : quotaBytesOf(0, work?.description)
}
