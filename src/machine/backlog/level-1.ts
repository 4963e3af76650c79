/**
 * What only feature level 1 does, for old logs and for clusters with an old member. It must never change. The backlog
 * is done in the order of its arrival, with the budget of the commands too, and leftovers count until they are removed.
 */

import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import type { LinkedClaims } from '../names/queues.js'
import type { BacklogSteps } from './backlog-steps.js'

export function beginEntry(backlog: BacklogSteps): void {
  const { budget, sessions } = backlog.lifecycle
  backlog.share([
    () => backlog.expireSessions((session) => backlog.endAndRemove(session, 'expired')),
    () => backlog.endDeadlines(),
    () => backlog.removeSessions(sessions.endings),
  ])
  budget.refill(backlog.workMax)
  continueGrants(backlog)
  budget.refill(backlog.workMax)
}

export function continueGrants({ lifecycle, interventionHandler }: BacklogSteps): void {
  const { budget, evictions } = lifecycle
  for (let next = evictions.first; next !== undefined; next = evictions.first) {
    if (budget.isSpent || !interventionHandler.continueEviction(next)) break
    budget.spend(1)
    evictions.delete(next)
  }
  lifecycle.grantWaiters()
  lifecycle.recheckWaiters()
  lifecycle.grantWaiters()
}

/** Before an acquire: removes claims of sessions that are over from the heads of its queues. */
export function expireHeads(lifecycle: ClaimLifecycle, names: readonly string[]): void {
  for (const name of names) {
    const queue = lifecycle.claims.queues.get(name)
    if (queue === undefined) continue
    expireFirst(lifecycle, queue.waiting)
    expireFirst(lifecycle, queue.granted)
  }
  lifecycle.grantWaiters()
}

function expireFirst(lifecycle: ClaimLifecycle, claims: LinkedClaims): void {
  if (lifecycle.budget.isOverdrawnAfter(0)) return
  for (let first = claims.first?.claim; first !== undefined && lifecycle.hasEnded(first); ) {
    lifecycle.expire(first)
    first = lifecycle.budget.isSpent ? undefined : claims.first?.claim
  }
}
