/**
 * When a claim is granted: when it is the first waiter in the queues of all its names, and compatible with the holders
 * of each. A claim on several names holds none of them while it waits. It enters all its queues in one log entry, so
 * any two claims are in the same order in all queues that they share. Therefore they can't deadlock.
 */
import type { Claim, Queue } from '../names/queues.js'

/** False for a claim that is granted already, or has left: it is not the first waiter. */
export function isGrantable(claim: Claim): boolean {
  const { mode } = claim
  if (claim.isGone) return false
  for (const place of claim.places) {
    if (mode.kind === 'member') return claim.token === undefined
    const { queue } = place
    if (queue.waiting.first !== place || queue.isBlocked) return false
    if (queue.granted.first !== undefined && !isCompatible(claim, queue)) return false
  }
  return true
}

/** Holders are compatible with each other, so it is enough to compare with the first. */
function isCompatible({ mode, options }: Claim, queue: Queue): boolean {
  const holder = queue.granted.first!.claim
  switch (mode.kind) {
    case 'exclusive':
      return queue.granted.count === 1 && holder.token === options.upgradeToken
    case 'shared':
      return holder.mode.kind === 'shared'
    case 'permits':
      return queue.permitNumbers !== undefined && queue.permitNumbers.free >= mode.permits
    case 'member':
      return true
  }
}

/** How a claim uses a name. All claims on a name must use it in the same way, except for members. */
export function useOf({ mode, options }: Pick<Claim, 'mode' | 'options'>): string {
  if (mode.kind === 'permits') return `a semaphore of ${mode.capacity}`
  return options.fingerprint === undefined
    ? 'a lock'
    : `work that is done once, with fingerprint '${options.fingerprint}'`
}
