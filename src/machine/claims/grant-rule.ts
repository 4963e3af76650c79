/**
 * The grant rule: a claim is granted when it is the first waiter on all its names, and compatible with the
 * holders of each. A claim on several names holds none of them while it waits. Any two waiters have the same
 * order in all queues that they share, so they never wait for each other.
 */
import type { PermitsMode } from '../commands/command.js'
import type { Claim, Queue } from '../names/queues.js'

type ClaimUse = Pick<Claim, 'mode' | 'options'>

/** False for a claim that is already granted, or has left. */
export function isGrantable(claim: Claim): boolean {
  const { mode } = claim
  if (claim.isGone) return false
  for (const place of claim.places) {
    if (mode.kind === 'member') return claim.token === undefined
    const { queue } = place
    if (queue.waiting.first !== place || queue.isBlocked) return false
    if (!isCompatible(claim, queue)) return false
  }
  return true
}

/**
 * True if the claim can share the name with its current holders. The holders are compatible with each other,
 * so checking the first is enough.
 */
export function isCompatible({ mode, options }: Claim, queue: Queue): boolean {
  const holder = queue.granted.first?.claim
  switch (mode.kind) {
    case 'exclusive':
      return holder === undefined || (queue.granted.count === 1 && holder.token === options.upgradeToken)
    case 'shared':
      return holder === undefined || holder.mode.kind === 'shared'
    case 'permits':
      return freePermits(queue, mode) >= mode.permits
    case 'member':
      return true
  }
}

export function capacityOf(queue: Queue | undefined, mode: PermitsMode): number {
  return queue?.capacity?.permits ?? mode.capacity
}

/** The result is negative if a resize has reduced the capacity below the held permits. */
export function freePermits(queue: Queue, mode: PermitsMode): number {
  return capacityOf(queue, mode) - (queue.permitNumbers?.taken ?? 0)
}

/** True if a new exclusive claim would be granted at once, without overtaking any waiter. */
export function isVacant(queue: Queue | undefined): boolean {
  if (queue === undefined) return true
  return (
    queue.granted.count + queue.waiting.count === 0 && !queue.isBlocked && queue.storedResult === undefined
  )
}

/**
 * Describes how a claim uses a name. All claims on a name, except group members, must use it in the same way.
 */
export function useOf({ mode, options }: ClaimUse, queue?: Queue): string {
  if (mode.kind === 'permits') return `a semaphore of ${capacityOf(queue, mode)}`
  return options.fingerprint === undefined
    ? 'a lock'
    : `work that is done once, with fingerprint '${options.fingerprint}'`
}

export interface WorkRules {
  readonly recordsWork: boolean
}

export function isSameUse(a: ClaimUse, b: ClaimUse, queue: Queue, rules: WorkRules): boolean {
  const { fingerprint } = a.options
  if (fingerprint === undefined) return useOf(a, queue) === useOf(b, queue)
  return isSameWork(fingerprint, b.options.fingerprint, rules)
}

/**
 * True if two fingerprints identify the same work. An empty one matches any other, so that stored results
 * stay valid when a caller starts sending fingerprints.
 */
export function isSameWork(known: string, given: string | undefined, rules: WorkRules): boolean {
  return known === given || (rules.recordsWork && given !== undefined && (known === '' || given === ''))
}
