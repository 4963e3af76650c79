import type { Budget } from '../backlog/budget.js'
import { LIMITS } from '../commands/limits.js'
import { type Claim, isBefore, type Queue, type QueuePlace, type Task } from '../names/queues.js'
import { isAlone, isSameTask, taskOf } from './wait-for.js'

/**
 * True if a cycle through the task of `origin` is possible, or the budget runs out. It searches backwards
 * through the claims that may wait for that task, which are usually few.
 */
export function mayWaitForItself(origin: Claim, looks: Budget): boolean {
  const tasks = new Set([taskOf(origin)])
  /** For each queue, the last waiter that has not been visited yet. */
  const cursors = new Map<Queue, QueuePlace | undefined>()

  const leadsBackFrom = ({ queue, claim, next }: QueuePlace): boolean => {
    looks.spend(1)
    const isHeld = claim.token !== undefined
    if ((isHeld ? queue.waiting.first : next) === undefined) return looks.isSpent
    let place = cursors.has(queue) ? cursors.get(queue) : queue.waiting.last
    for (; place !== undefined && (isHeld || isBefore(claim, place.claim)); place = place.previous) {
      const waiter = place.claim
      if (looks.isSpent || isSameTask(waiter, origin)) return true
      const leadsOn = waiter.places.length > 1 || !isAlone(waiter)
      looks.spend(leadsOn ? 1 : LIMITS.passingLooks)
      if (leadsOn) tasks.add(taskOf(waiter))
    }
    cursors.set(queue, place)
    return looks.isSpent
  }
  const leadsBackFromAny = (claims: Task['held']): boolean => {
    for (let each = claims.oldest; each !== undefined; each = each.next)
      if (each.claim.places.some(leadsBackFrom)) return true
    return false
  }

  for (const task of tasks) {
    const leadsBack =
      'places' in task
        ? task.places.some(leadsBackFrom)
        : leadsBackFromAny(task.held) || leadsBackFromAny(task.waiting)
    if (leadsBack) return true
  }
  return false
}
