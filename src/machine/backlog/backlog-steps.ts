import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import type { InterventionHandler } from '../claims/intervention-handler.js'
import { LIMITS } from '../commands/limits.js'
import type { Deadlines } from '../deadlines.js'
import type { Session } from '../sessions/sessions.js'

/** The kinds of work in the backlog. Each stops when the budget is spent. `Backlog` decides their order. */
export class BacklogSteps {
  constructor(
    readonly lifecycle: ClaimLifecycle,
    readonly interventionHandler: InterventionHandler,
    readonly workMax: number,
  ) {}

  /** Ends the session. Its claims remain as leftovers until they are removed. */
  end(session: Session, reason: 'expired' | 'closed'): void {
    const { sessions, entryEvents, at } = this.lifecycle
    const lateMs = Math.max(0, at - session.expiry.at)
    sessions.end(session, reason, at)
    // Adapter sessions expire whenever they are idle, and hold nothing, so their end is not reported.
    if (session.use === 'adapter') return
    entryEvents.event({ kind: 'sessionEnded', session: session.id, reason, lateMs })
    if (reason === 'expired' && session.claims.size > 0) entryEvents.noteExpiry(session)
  }

  /** Ends the session, and removes as much of it as the budget allows, which is usually everything. */
  endAndRemove(session: Session, reason: 'expired' | 'closed'): void {
    this.end(session, reason)
    this.#removeSession(session)
  }

  /**
   * Runs the parts in order on a shared budget of `workMax`. Each part gets what the earlier parts have left,
   * but at least the fraction `workShareMin`.
   */
  share(parts: readonly (() => void)[]): void {
    const { budget } = this.lifecycle
    let left = this.workMax
    for (const part of parts) {
      const share = Math.max(left, Math.ceil(this.workMax * LIMITS.workShareMin))
      budget.refill(share)
      part()
      left -= share - budget.left
    }
  }

  expireSessions(expire: (session: Session) => void): void {
    const { expiries, sessions, budget, at } = this.lifecycle
    for (let due = expiries.first(); due !== undefined && due.at <= at; due = expiries.first()) {
      if (budget.isSpent) return
      budget.spend(1)
      expire(sessions.get(due.id)!)
    }
  }

  endDeadlines(): void {
    const { lifecycle } = this
    const { deadlines, claims, nameAttributes, budget, at } = lifecycle
    for (let due = deadlines.first(); due !== undefined && due.at <= at; due = deadlines.first()) {
      if (budget.isSpent) return
      if (due.kind === 'wait') lifecycle.expire(claims.get(due.id)!)
      else lifecycle.expireAttribute(nameAttributes.get(due.id)!)
    }
  }

  removeSessions(order: Deadlines): void {
    const { sessions, budget } = this.lifecycle
    for (let next = order.first(); next !== undefined && !budget.isSpent; next = order.first())
      this.#removeSession(sessions.get(next.id)!)
  }

  /**
   * Removes as much of a session as the budget allows. Each round reserves half of the remaining budget for
   * granting the names that it frees.
   */
  #removeSession(session: Session): void {
    const { budget } = this.lifecycle
    while (!budget.isSpent && !session.isGone) {
      const reserved = budget.reserveHalf()
      while (!budget.isSpent && !session.isGone) this.#removeNextOf(session)
      budget.allow(reserved)
      this.lifecycle.grantNewWaiters()
    }
  }

  #removeNextOf(session: Session): void {
    const { sessions, budget } = this.lifecycle
    const { oldest } = session.claims
    if (oldest !== undefined) this.lifecycle.expire(oldest)
    else budget.spend(Math.max(1, sessions.forgetSome(session) / LIMITS.slotsPerWork))
  }
}
