import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import type { InterventionHandler } from '../claims/intervention-handler.js'
import { LIMITS } from '../commands/limits.js'
import type { Deadlines } from '../deadlines.js'
import type { Session } from '../sessions/sessions.js'

/** The kinds of work in the backlog. Each goes as far as the budget does. `Backlog` decides their order. */
export class BacklogSteps {
  /** `workMax`: see `LIMITS.workMax`. */
  constructor(
    readonly lifecycle: ClaimLifecycle,
    readonly interventionHandler: InterventionHandler,
    readonly workMax: number,
  ) {}

  /** The session ends now, and its claims are leftovers. */
  end(session: Session, reason: 'expired' | 'closed'): void {
    const { sessions, entryEvents, at } = this.lifecycle
    const lateMs = Math.max(0, at - session.expiry.at)
    sessions.end(session, reason, at)
    // An adapter session expires whenever it is not in use, and nobody loses anything.
    if (session.use === 'adapter') return
    entryEvents.event({ kind: 'sessionEnded', session: session.id, reason, lateMs })
    if (reason === 'expired' && session.claims.size > 0) entryEvents.noteExpiry(session)
  }

  /** Ends the session, and removes it as far as the budget goes, usually all at once. */
  endAndRemove(session: Session, reason: 'expired' | 'closed'): void {
    this.end(session, reason)
    this.#removeSession(session)
  }

  /** The parts share `workMax`. Each gets what those before it have left, but no less than `workShareMin` of it. */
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

  /** Removes ended sessions in this order. */
  removeSessions(order: Deadlines): void {
    const { sessions, budget } = this.lifecycle
    for (let next = order.first(); next !== undefined && !budget.isSpent; next = order.first())
      this.#removeSession(sessions.get(next.id)!)
  }

  /** Removes a session as far as the budget goes. Half of it at a time is left for the grants that follow. */
  #removeSession(session: Session): void {
    const { budget } = this.lifecycle
    while (!budget.isSpent && !session.isGone) {
      const reserved = budget.reserveHalf()
      while (!budget.isSpent && !session.isGone) this.#removeNextOf(session)
      budget.allow(reserved)
      this.lifecycle.grantNewWaiters()
    }
  }

  /** First its claims, from the oldest on, and then its slots. */
  #removeNextOf(session: Session): void {
    const { sessions, budget } = this.lifecycle
    const { oldest } = session.claims
    if (oldest !== undefined) this.lifecycle.expire(oldest)
    else budget.spend(Math.max(1, sessions.forgetSome(session) / LIMITS.slotsPerWork))
  }
}
