/**
 * The backlog of feature level 1, which old logs and clusters with an old member need. It must never change.
 * Work is done in order of arrival, and views and limits count leftovers until they are removed.
 */

import { Backlog } from '../backlog/backlog.js'
import type { LeftoverRules, LeftoverState } from '../backlog/leftovers.js'
import type { LinkedClaims } from '../names/queues.js'
import type { ResultRoom } from '../names/result-quota.js'

export class BacklogByArrival extends Backlog {
  override beforeCommand(): void {
    this.lifecycle.unchangedSince = this.lifecycle.at
  }

  override afterCommand(): void {
    this.lifecycle.budget.allow(1)
    this.#continueGrants()
  }

  protected override workBeforeCommands(): void {
    const { budget, sessions } = this.lifecycle
    this.share([
      () => this.expireSessions((session) => this.endAndRemove(session, 'expired')),
      () => this.endDeadlines(),
      () => this.removeSessions(sessions.endings),
    ])
    budget.refill(this.workMax)
    this.#continueGrants()
    budget.refill(this.workMax)
  }

  #continueGrants(): void {
    const { lifecycle, interventionHandler } = this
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
}

export const LEFTOVERS: LeftoverRules = {
  mayExist: () => false,
  mayBeInTheWay: () => false,
  evictionOf: () => undefined,
  hasLapsed: () => false,
  countSessions: (sessions) => sessions,
  clearFor: (lifecycle, { names }) => expireHeads(lifecycle, names),
  areFirst: () => false,
  extendsWait: () => false,
  delaysSteal: () => false,
  stealEndsCooldown: () => true,
}

/**
 * At feature level 1, the result quota is not enforced. Results share the limits of claims and cooldowns
 * instead, so a release with a result can be refused.
 */
export const SHARED_ROOM: ResultRoom = {
  checkClaim: () => undefined,
  checkResult: (limits, result) => limits.checkData(result) ?? limits.checkAttributes(),
  fit: (_quota, result) => result,
  bytesInLimit: ({ dataHeapBytes }) => dataHeapBytes,
  attributesInLimit: ({ size }) => size,
}

function expireHeads(lifecycle: LeftoverState, names: readonly string[]): undefined {
  for (const name of names) {
    const queue = lifecycle.claims.queues.get(name)
    if (queue === undefined) continue
    expireFirst(lifecycle, queue.waiting)
    expireFirst(lifecycle, queue.granted)
  }
  lifecycle.grantWaiters()
}

function expireFirst(lifecycle: LeftoverState, claims: LinkedClaims): void {
  if (lifecycle.budget.isOverdrawnAfter(0)) return
  for (let first = claims.first?.claim; first !== undefined && lifecycle.hasEnded(first);) {
    lifecycle.expire(first)
    first = lifecycle.budget.isSpent ? undefined : claims.first?.claim
  }
}
