/**
 * When a claim is granted: when it is the first waiter in the queues of all its names, and compatible with the holders
 * of each. A claim on several names holds none of them while it waits. It enters all its queues in one log entry, so
 * any two claims are in the same order in all queues that they share. Therefore they can't deadlock.
 */
import type { PermitsMode } from '../commands/command.js'
import type { Claim, Queue } from '../names/queues.js'

type ClaimUse = Pick<Claim, 'mode' | 'options'>

/** False for a claim that is granted already, or has left: it is not the first waiter. */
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

/** Holders are compatible with each other, so it is enough to compare with the first. */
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

/** It is negative while more are held than a resize has left. */
export function freePermits(queue: Queue, mode: PermitsMode): number {
  return capacityOf(queue, mode) - (queue.permitNumbers?.taken ?? 0)
}

/** A new exclusive claim would be granted at once, and pass nobody. */
export function isVacant(queue: Queue | undefined): boolean {
  if (queue === undefined) return true
  return (
    queue.granted.count + queue.waiting.count === 0 && !queue.isBlocked && queue.storedResult === undefined
  )
}

/** How a claim uses a name. All claims on a name must use it in the same way, except for members. */
export function useOf({ mode, options }: ClaimUse, queue?: Queue): string {
  if (mode.kind === 'permits') return `a semaphore of ${capacityOf(queue, mode)}`
  return options.fingerprint === undefined
    ? 'a lock'
    : `work that is done once, with fingerprint '${options.fingerprint}'`
}

/** What these functions need of `Rules`. */
export interface WorkRules {
  readonly recordsWork: boolean
}

export function isSameUse(a: ClaimUse, b: ClaimUse, queue: Queue, rules: WorkRules): boolean {
  const { fingerprint } = a.options
  if (fingerprint === undefined) return useOf(a, queue) === useOf(b, queue)
  return isSameWork(fingerprint, b.options.fingerprint, rules)
}

/** An empty fingerprint matches any, so that a record still serves a caller that has begun to send one. */
export function isSameWork(known: string, given: string | undefined, rules: WorkRules): boolean {
  return known === given || (rules.recordsWork && given !== undefined && (known === '' || given === ''))
}
