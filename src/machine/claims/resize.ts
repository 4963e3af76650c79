/**
 * Sets or unsets the capacity of a semaphore. The capacity outlasts the claims, or a client that still uses
 * the old capacity would undo the resize once the semaphore was idle.
 */
import { clearNames, hasLeftoverFirst } from '../backlog/leftovers.js'
import type { CommandReply, Refused, Resize } from '../commands/command.js'
import * as refusals from '../commands/refusals.js'
import type { Queue } from '../names/queues.js'
import type { ClaimLifecycle } from './claim-lifecycle.js'
import { useOf } from './grant-rule.js'

export function resize(lifecycle: ClaimLifecycle, { name, capacity, unset }: Resize): CommandReply {
  const { claims, nameAttributes } = lifecycle
  clearNames(lifecycle, [name])
  lifecycle.grantNewWaiters()
  const queue = claims.queues.get(name)
  const conflict = queue && checkUse(queue, unset)
  if (conflict !== undefined)
    return hasLeftoverFirst(lifecycle, [name]) ? refusals.LEFTOVERS_IN_THE_WAY : conflict
  if (capacity !== undefined) {
    const tooMany = queue?.capacity === undefined ? lifecycle.checkAttributes() : undefined
    if (tooMany !== undefined) return tooMany
    claims.reconsider(nameAttributes.set({ kind: 'capacity', id: claims.nextId++, name, permits: capacity }))
  } else if (queue?.capacity !== undefined) lifecycle.endAttribute(queue.capacity)
  return { kind: 'done', count: 1 }
}

function checkUse(
  { name, granted, waiting, storedResult, capacity }: Queue,
  unset: boolean,
): Refused | undefined {
  const first = (granted.first ?? waiting.first)?.claim
  if (first?.mode.kind === 'permits')
    return unset && capacity !== undefined ? refusals.SEMAPHORE_IN_USE : undefined
  if (unset) return undefined
  if (first !== undefined) return refusals.otherUse(name, useOf(first))
  return storedResult && refusals.otherUse(name, 'work that is done once')
}
