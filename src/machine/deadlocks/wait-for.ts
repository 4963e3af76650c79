/**
 * The wait-for graph. A waiting claim waits for the holders of its names, and for the waiters ahead of it. A
 * task is the claims of one owner in one session, and is assumed to release nothing while any of them waits.
 * A claim without an owner is a task of its own, so independent work in one session never causes a false
 * alarm.
 */
import type { AccessControl } from '../access/access-control.js'
import type { Budget } from '../backlog/budget.js'
import { claimsAt } from '../backlog/tasks.js'
import { capacityOf } from '../claims/grant-rule.js'
import { LIMITS } from '../commands/limits.js'
import type { Claim, QueuePlace, Task } from '../names/queues.js'
import type { Rules } from '../rules.js'
import type { Sessions } from '../sessions/sessions.js'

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

export function costOfLookingAt({ names }: Claim): number {
  return Math.ceil(names.length / LIMITS.namesPerLook)
}

/**
 * True if the waiter must wait for this holder. Readers do not block readers, and an upgrade does not wait
 * for the claim that it replaces.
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

/** True if the claim is the only one of its task. */
export function isAlone({ taskPlace }: Claim): boolean {
  return taskPlace === undefined || taskPlace.task.held.size + taskPlace.task.waiting.size === 1
}

/** Returns the claims that must be granted before this claim can be released. */
export function waitsOf(claim: Claim): Iterable<Claim> {
  if (claim.taskPlace !== undefined) return claimsAt(claim.taskPlace.task.waiting)
  return claim.token === undefined ? [claim] : []
}

export function areReaders(a: Claim, b: Claim): boolean {
  return a.mode.kind === 'shared' && b.mode.kind === 'shared'
}

/**
 * True if the waiter needs more permits than its resized semaphore has. It blocks nobody, because it is
 * refused when it reaches the front.
 */
export function isTooLarge({ queue, claim: { mode } }: QueuePlace): boolean {
  return mode.kind === 'permits' && mode.permits > capacityOf(queue, mode)
}
