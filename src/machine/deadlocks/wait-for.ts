/**
 * The wait-for graph. A waiting claim waits for the holders of its names and for the waiters before it. A claim with an
 * owner stays until that owner has everything that it waits for. A claim without an owner is a task of its own, so
 * independent tasks of one session never cause a false alarm.
 */
import type { AccessControl } from '../access/access-control.js'
import type { Budget } from '../backlog/budget.js'
import { claimsAt } from '../backlog/tasks.js'
import { capacityOf } from '../claims/grant-rule.js'
import { LIMITS } from '../commands/limits.js'
import type { Claim, QueuePlace, Task } from '../names/queues.js'
import type { Rules } from '../rules.js'
import type { Sessions } from '../sessions/sessions.js'

/** What the search needs of `ClaimLifecycle`. */
export interface SearchedState {
  readonly rules: Pick<Rules, 'searchesLongQueues'>
  readonly access: AccessControl
  readonly sessions: Sessions
  readonly searchBudget: Budget
  readonly mayHaveLeftovers: boolean
  hasEnded(claim: Claim): boolean
}

export interface WaitForEdge {
  readonly name: string
  readonly blocker: Claim
}

/** The cost of looking at all its names, in claims. */
export function costOfLookingAt({ names }: Claim): number {
  return Math.ceil(names.length / LIMITS.namesPerLook)
}

/**
 * Readers do not wait for holders that are readers, and an upgrade does not wait for the claim that it replaces. But a
 * reader never overtakes another that waits, because that may wait for another name.
 */
export function isInTheWay(holder: Claim, waiter: Claim): boolean {
  if (areReaders(holder, waiter)) return false
  return holder.token !== waiter.options.upgradeToken
}

export function isSameTask(a: Claim, b: Claim): boolean {
  return a === b || (a.taskPlace !== undefined && a.taskPlace.task === b.taskPlace?.task)
}

export function taskOf(claim: Claim): Task | Claim {
  return claim.taskPlace?.task ?? claim
}

/** Whether its task has no other claim. */
export function isAlone({ taskPlace }: Claim): boolean {
  return taskPlace === undefined || taskPlace.task.held.size + taskPlace.task.waiting.size === 1
}

/** The claims that must be granted before this one is released. */
export function waitsOf(claim: Claim): Iterable<Claim> {
  if (claim.taskPlace !== undefined) return claimsAt(claim.taskPlace.task.waiting)
  return claim.token === undefined ? [claim] : []
}

export function areReaders(a: Claim, b: Claim): boolean {
  return a.mode.kind === 'shared' && b.mode.kind === 'shared'
}

/** A waiter that no longer fits after a resize is refused when it is first, so it blocks nobody. */
export function isTooLarge({ queue, claim: { mode } }: QueuePlace): boolean {
  return mode.kind === 'permits' && mode.permits > capacityOf(queue, mode)
}
