/**
 * The estimated memory of the machine's objects, including their entries in maps. Estimates depend only on
 * content, so they are the same on every node. The numbers were measured as heap growth with 100,000 to
 * 300,000 objects each (Node 22, x64), and `test/cluster/large-state/held-bytes.test.ts` checks them.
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
  /** A claim, without its slot, its places and its strings. */
  claim: 400,
  place: 64,
  /** The extra size of a claim with non-default options. */
  options: 150,
  /** The extra size of a claim with a `WorkRun`. */
  work: 80,
  /** The extra size of a claim with an owner. */
  owner: 340,
  /** The extra size of a Redis or etcd key. A queue key also adds `queueKey`. */
  key: 70,
  queueKey: 270,
  /** A stored reply to a swap. Each of its steps adds `swapStep`. */
  swapReply: 400,
  swapStep: 16,
  /** A stored reply to `acquireAny`. Each of its grants adds `anyGrant`. */
  anyReply: 50,
  anyGrant: 64,
  /** The extra size of a claim on a semaphore. */
  semaphore: 710,
  /** One permit number. It counts in the claim and again in the stored grant, which may outlast the claim. */
  permit: 12,
  /** One word of `PermitNumbers`, including the spare capacity of the array. */
  permitWord: 16,
  /** The id of a claim in the grant queue, where it may outlast the claim. */
  queuedId: 10,
  /** A name, without its claims and attributes. */
  queue: 235,
  /** A slot with its stored reply, without the parts that only some replies have. */
  slot: 190,
  session: 810,
  /** The extra size of a session with a credential. Each of its roles adds `role`. */
  principal: 100,
  role: 30,
  /** A session's notice of a claim that it lost by force. */
  loss: 80,
  /** A cooldown, a suspension or a capacity. */
  nameAttribute: 210,
  /**
   * A stored result, without its strings. This is less than the true size, to offset two lists of claims that
   * `queue` counts and such a name lacks.
   */
  storedResult: 90,
  /** A schedule, without its strings. Each run in its history adds `run`. */
  schedule: 1_500,
  run: 170,
  /** One character of a string. A Latin-1 string really takes only half as much. */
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

/**
 * The memory that the claim may need later, when it can no longer be refused: for its grant, and for its
 * cooldowns, each of which stores `user`.
 */
export function promisedBytes(
  claim: Pick<Claim, 'mode' | 'names' | 'options' | 'token'>,
  user: string,
): number {
  const { names, options, token } = claim
  const cooldowns = options.lockDelayMs + options.minHoldMs > 0 ? names.length : 0
  const cooldownBytes = BYTES.nameAttribute + textBytes(user) - BYTES.place
  return cooldowns * cooldownBytes + (token === undefined ? grantBytes(claim) : 0)
}

/** The memory that a grant adds to the claim and to its slot. */
export function grantBytes(claim: Pick<Claim, 'mode'>): number {
  return claim.mode.kind === 'permits' ? permitsBytes(claim) + claim.mode.permits * BYTES.permit : 0
}

/**
 * A refusal with a message up to this length is assumed to be a shared constant, which costs its slot
 * nothing.
 */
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
  // The id of a lease is short, so it is not counted.
  const texts = textSizeOfSessionRecord(session, textBytes) - textBytes(lease)
  const bytes = BYTES.session + losses.length * BYTES.loss + texts
  return principal.name === ''
    ? bytes - textSizeOfPrincipal(principal, textBytes)
    : bytes + BYTES.principal + principal.roles.length * BYTES.role
}

export function lossBytes(losses: readonly Notice[]): number {
  return losses.reduce((bytes, loss) => bytes + BYTES.loss + textSizeOfNotice(loss, textBytes), 0)
}

/** Estimates an attribute's memory, including its name, because the name may have no claim that counts it. */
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

/**
 * The bytes that V8 needs for a string. A single character beyond Latin-1 makes every character take two
 * bytes.
 */
export function heapBytesOf(data: string): number {
  return data !== '' && BEYOND_LATIN_1.test(data) ? textBytes(data) : data.length
}

/** The bytes that a stored result of this size counts as in the result quota. */
export function quotaBytesOf(dataHeapBytes: number, description = ''): number {
  return Math.max(LIMITS.resultBytesMin, dataHeapBytes) + heapBytesOf(description)
}

/**
 * The bytes that a claim for `once` work reserves in the result quota, which is enough to record an unknown
 * outcome.
 */
export function reservationOf({ options, work }: Pick<Claim, 'options' | 'work'>): number {
  return options.fingerprint === undefined ? 0 : quotaBytesOf(0, work?.description)
}
