import { Budget } from '../backlog/budget.js'
import { isGrantable } from '../claims/grant-rule.js'
import type { Refused } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { SEARCH_POSTPONED } from '../commands/refusals.js'
import type { Claim } from '../names/queues.js'
import * as level1 from '../old-levels/deadlocks.js'
import { type CycleEdge, findCycle } from './cycle-search.js'
import { mayWaitForItself } from './dependents.js'
import { deadlockRefusal } from './refusal.js'
import { isAlone, isTooLarge, type SearchedState } from './wait-for.js'

interface DeadlockVictim {
  readonly claim: Claim
  readonly refusal: Refused
}

/**
 * Finds deadlocks, which are cycles in the graph of `wait-for.ts`. A long search is postponed if earlier
 * searches have used up the budget.
 */
export class Deadlocks {
  /** The cost of past long searches, in claims and names looked at. Each entry pays off a fixed amount. */
  debt = 0
  readonly #state: SearchedState

  constructor(state: SearchedState) {
    this.#state = state
  }

  beginEntry(): void {
    this.debt = Math.max(0, this.debt - LIMITS.deadlockLooksPerEntryMax)
  }

  /**
   * Returns `DEADLOCK` if this newly entered claim closes a cycle, and `SEARCH_POSTPONED` if there is no
   * budget to find out.
   */
  check(claim: Claim): Refused | undefined {
    const state = this.#state
    const isLast = claim.places.every(({ next }) => next === undefined)
    // No cycle is possible if nobody waits for this claim, or if it waits for nobody.
    if (isLast && (isAlone(claim) || isGrantable(claim))) return undefined
    if (!state.rules.searchesLongQueues) return level1.check(claim, state)
    if (this.#addsNoWait(claim)) return undefined
    const cycle = this.#search(claim, !isLast && !isAlone(claim))
    return cycle === 'postponed' ? SEARCH_POSTPONED : cycle && deadlockRefusal(claim, cycle, state)
  }

  /**
   * Returns the claim to refuse if a resize has closed a cycle through the first waiter of a semaphore. If
   * the cycle enters the queue at a later waiter, that waiter is the victim, because refusing the first would
   * free nothing.
   */
  victimOfResize(first: Claim): DeadlockVictim | 'postponed' | undefined {
    if (!this.#state.rules.searchesLongQueues) {
      const refusal = this.check(first)
      return refusal && { claim: first, refusal }
    }
    const cycle = this.#search(first, false)
    if (typeof cycle !== 'object') return cycle
    const { waiter, blocker } = cycle.at(-1)!
    const [claim, path] = blocker === first ? [waiter, cycle.slice(0, -1)] : [first, cycle]
    return { claim, refusal: deadlockRefusal(claim, path, this.#state) }
  }

  /**
   * True if the claim cannot close a cycle, because the waiters that it overtook already waited for
   * everything that it waits for.
   */
  #addsNoWait(claim: Claim): boolean {
    if (!isAlone(claim) || claim.places.length > 1) return false
    const { mode, places } = claim
    const next = places[0]!.next!
    if (this.#state.hasEnded(next.claim) || isTooLarge(next)) return false
    const other = next.claim.mode
    if (mode.kind === 'permits' && other.kind === 'permits') return mode.permits <= other.permits
    return mode.kind === 'shared' || other.kind === 'exclusive'
  }

  /**
   * Searches backwards and forwards in turns, with growing budgets, because either direction may be long.
   * Only rounds after the first add to `debt`.
   */
  #search(origin: Claim, mayBlockOwnTask: boolean): CycleEdge[] | 'postponed' | undefined {
    const state = this.#state
    if (state.sessions.tasks.size === 0) return undefined
    const { cycleLooksMin, cycleLooksFactor, cycleLooksMax, cycleDebtMax } = LIMITS
    const mayBeLong = this.debt < cycleDebtMax
    for (let max: number = cycleLooksMin; max <= cycleLooksMax; max *= cycleLooksFactor) {
      if (max < cycleLooksMax && !this.#within(max, (looks) => mayWaitForItself(origin, looks)))
        return undefined
      const found = this.#within(max, (looks) => {
        const cycle =
          findCycle({ origin, role: 'waiter', state, looks }) ??
          (mayBlockOwnTask ? findCycle({ origin, role: 'blocker', state, looks }) : undefined)
        return cycle ?? (looks.isSpent ? 'unknown' : undefined)
      })
      if (found !== 'unknown') return found
      if (!mayBeLong) return 'postponed'
    }
    return undefined
  }

  #within<Found>(max: number, search: (looks: Budget) => Found): Found {
    const looks = new Budget()
    looks.refill(max)
    const found = search(looks)
    if (max > LIMITS.cycleLooksMin) this.debt += Math.ceil(max - Math.max(0, looks.left))
    return found
  }
}
