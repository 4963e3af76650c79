/**
 * The work of a log entry that no command of it asks for: expiries of sessions and other deadlines, the removal of
 * ended sessions, and the grants that follow. Each entry does a bounded part of it. A session is over as soon as the
 * cluster time reaches its expiry, even if it is removed later: its requests are refused, and its claims are not
 * granted.
 */

import { type Budget, workOfName } from './budget.js'
import type { ClaimLifecycle } from './claim-lifecycle.js'
import type { Claims } from './claims.js'
import { LIMITS } from './commands/limits.js'
import { type Deadline, type Deadlines, isBefore } from './deadlines.js'
import type { InterventionHandler } from './intervention-handler.js'
import type { NameAttributes } from './name-attributes.js'
import type { Session, Sessions } from './sessions.js'

export interface BacklogParts {
  readonly expiries: Deadlines
  readonly deadlines: Deadlines
  readonly sessions: Sessions
  readonly claims: Claims
  readonly nameAttributes: NameAttributes
  readonly lifecycle: ClaimLifecycle
  readonly interventionHandler: InterventionHandler
  readonly budget: Budget
  /**
   * An entry has this budget three times: for what ends (sessions, other deadlines, the claims of ended sessions), for the
   * grants and evictions that wait, and for what follows from its commands. So grants keep pace with what ends.
   */
  readonly workMax: number
}

export class Backlog {
  readonly #parts: BacklogParts

  constructor(parts: BacklogParts) {
    this.#parts = parts
  }

  /** Whether the next entry has work to do, whatever its `at`. */
  get hasWork(): boolean {
    const { sessions, claims, interventionHandler, lifecycle } = this.#parts
    const isDue = (this.nextDue?.at ?? Number.POSITIVE_INFINITY) <= lifecycle.at
    return (
      isDue ||
      !claims.grantQueue.isEmpty ||
      lifecycle.recheckedUpTo !== undefined ||
      interventionHandler.isInProgress ||
      sessions.endings.first() !== undefined
    )
  }

  get nextDue(): Deadline | undefined {
    const [expiry, other] = [this.#parts.expiries.first(), this.#parts.deadlines.first()]
    if (expiry === undefined || other === undefined) return expiry ?? other
    return isBefore(expiry, other) ? expiry : other
  }

  /** Before the commands of an entry. */
  beginEntry(): void {
    const { budget, workMax, lifecycle } = this.#parts
    lifecycle.searchBudget.refill(LIMITS.deadlockLooksPerEntryMax)
    let left = workMax
    for (const part of [this.#expireSessions, this.#endDeadlines, this.#removeEndedSessions]) {
      const share = Math.max(left, Math.ceil(workMax * LIMITS.workShareMin))
      budget.refill(share)
      part.call(this)
      left -= share - budget.left
    }
    budget.refill(workMax)
    this.#continueGrants()
    budget.refill(workMax)
  }

  /** After each command: the grants that follow from it. */
  afterCommand(): void {
    const { budget } = this.#parts
    budget.allow(1)
    this.#continueGrants()
  }

  /** The session ends now. Its claims are removed as far as the budget goes, usually all at once. */
  end(session: Session, reason: 'expired' | 'closed'): void {
    const { lifecycle, sessions } = this.#parts
    const lateMs = Math.max(0, lifecycle.at - session.expiry.at)
    sessions.end(session, reason, lifecycle.at)
    lifecycle.entryEvents.event({ kind: 'sessionEnded', session: session.id, reason, lateMs })
    this.#removeSession(session)
  }

  /** Continues evictions and grants. */
  #continueGrants(): void {
    const { interventionHandler, lifecycle } = this.#parts
    interventionHandler.continueEvictions()
    lifecycle.grantWaiters()
    lifecycle.recheckWaiters()
    lifecycle.grantWaiters()
  }

  #expireSessions(): void {
    const { expiries, sessions, lifecycle, budget } = this.#parts
    for (let due = expiries.first(); due !== undefined && due.at <= lifecycle.at; due = expiries.first()) {
      if (budget.isSpent) return
      budget.spend(1)
      this.end(sessions.get(due.id)!, 'expired')
    }
  }

  #endDeadlines(): void {
    const { deadlines, claims, nameAttributes, lifecycle, budget } = this.#parts
    for (let due = deadlines.first(); due !== undefined && due.at <= lifecycle.at; due = deadlines.first()) {
      if (budget.isSpent) return
      if (due.kind === 'wait') lifecycle.expire(claims.get(due.id)!)
      else {
        const attribute = nameAttributes.get(due.id)!
        budget.spend(workOfName(attribute.name))
        lifecycle.endAttribute(attribute)
      }
    }
  }

  /** Removes ended sessions, in the order in which they ended. */
  #removeEndedSessions(): void {
    const { sessions, budget } = this.#parts
    for (let next = sessions.endings.first(); next !== undefined; next = sessions.endings.first()) {
      if (budget.isSpent) return
      this.#removeSession(sessions.get(next.id)!)
    }
  }

  /**
   * Removes a session as far as the budget goes: its claims, the oldest first, and then its slots. A small session does
   * not wait for large ones.
   */
  #removeSession(session: Session): void {
    const { sessions, lifecycle, budget } = this.#parts
    while (!budget.isSpent && !session.isGone) {
      const { oldest } = session.claims
      if (oldest !== undefined) lifecycle.expire(oldest)
      else budget.spend(Math.max(1, sessions.forgetSome(session) / LIMITS.slotsPerWork))
    }
  }
}
