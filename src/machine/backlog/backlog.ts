/**
 * The work that no command asks for: expiring sessions and other deadlines, removing leftovers (see
 * `leftovers.ts`), and granting the names that this frees. Each log entry does a bounded part of it.
 *
 * Small work does not wait behind large work: each kind of work has a share of the budget, a command or an
 * eviction takes at most half of what is left, and the smallest ended session is removed first.
 */

import { LIMITS } from '../commands/limits.js'
import { type Deadline, isBefore } from '../deadlines.js'
import { BacklogSteps } from './backlog-steps.js'

export class Backlog extends BacklogSteps {
  /**
   * The part of the budget that is withheld from the current command, for the later commands of the entry.
   */
  #reserved = 0

  /** True if the next entry has work to do, even if no time passes. */
  get hasWork(): boolean {
    const { isBehind, claims, recheckedUpTo } = this.lifecycle
    return isBehind || !claims.grantQueue.isEmpty || recheckedUpTo !== undefined
  }

  get nextDue(): Deadline | undefined {
    const [expiry, other] = [this.lifecycle.expiries.first(), this.lifecycle.deadlines.first()]
    if (expiry === undefined || other === undefined) return expiry ?? other
    return isBefore(expiry, other) ? expiry : other
  }

  beginEntry(): void {
    const { lifecycle } = this
    lifecycle.searchBudget.refill(LIMITS.deadlockLooksPerEntryMax)
    lifecycle.deadlocks.beginEntry()
    lifecycle.sweepBudget.refill(LIMITS.sweepLooksPerEntryMax)
    this.workBeforeCommands()
  }

  protected workBeforeCommands(): void {
    const { budget } = this.lifecycle
    if (this.hasWork) this.#work()
    budget.refill(this.workMax)
    budget.allow(this.workMax)
  }

  #work(): void {
    const { lifecycle } = this
    const { claims, sessions } = lifecycle
    claims.newWaiters.open()
    this.share([
      () => this.expireSessions((session) => this.end(session, 'expired')),
      () => this.endDeadlines(),
    ])
    this.share([
      () => lifecycle.grantNewWaiters(),
      () => this.#grantQueuedWaiters(),
      () => this.removeSessions(sessions.endedBySize),
      () => this.#continueEvictions(),
      () => this.removeSessions(sessions.endings),
    ])
    claims.newWaiters.close()
  }

  beforeCommand(): void {
    const { budget, claims, at } = this.lifecycle
    this.lifecycle.unchangedSince = at
    this.#reserved = budget.reserveHalf()
    claims.newWaiters.open()
  }

  afterCommand(): void {
    const { budget, claims } = this.lifecycle
    budget.allow(1)
    // '' means that the command has changed the access policy. Start rechecking the waiters on its budget.
    if (this.lifecycle.recheckedUpTo === '') this.lifecycle.recheckWaiters()
    this.lifecycle.grantNewWaiters()
    claims.newWaiters.close()
    budget.allow(this.#reserved)
  }

  #grantQueuedWaiters(): void {
    const { lifecycle } = this
    lifecycle.claims.newWaiters.close()
    lifecycle.grantWaiters()
    lifecycle.recheckWaiters()
    lifecycle.grantWaiters()
    lifecycle.claims.newWaiters.open()
  }

  #continueEvictions(): void {
    const { budget, evictions } = this.lifecycle
    for (let next = evictions.first; next !== undefined && !budget.isSpent; next = evictions.first) {
      const reserved = budget.reserveHalf()
      const isDone = this.interventionHandler.continueEviction(next)
      budget.allow(reserved - 1)
      evictions.delete(next)
      if (!isDone) evictions.add(next)
      this.lifecycle.grantNewWaiters()
    }
  }
}
