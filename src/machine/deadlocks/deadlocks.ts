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

/** Finds deadlocks, as cycles in the graph of `wait-for.ts`. A long search for which there is no time now is postponed. */
export class Deadlocks {
  /** The looks of long searches that later entries have not paid off yet. */
  debt = 0
  readonly #state: SearchedState

  constructor(state: SearchedState) {
    this.#state = state
  }

  beginEntry(): void {
    this.debt = Math.max(0, this.debt - LIMITS.deadlockLooksPerEntryMax)
  }

  /** `DEADLOCK` if this claim, which has just entered, closes a cycle. `SEARCH_POSTPONED` if that is not known. */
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
   * A resize can close a cycle through the first waiter of a semaphore. The cycle may enter the queue at a later claim, and merely pass
   * the first waiter. Refusing that waiter would then free nothing, so the victim is the later claim.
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

  /** Whether the claims that it has overtaken already waited for all that it waits for. */
  #addsNoWait(claim: Claim): boolean {
    if (!isAlone(claim) || claim.places.length > 1) return false
    const { mode, places } = claim
    const next = places[0]!.next!
    if (this.#state.hasEnded(next.claim) || isTooLarge(next)) return false
    const other = next.claim.mode
    if (mode.kind === 'permits' && other.kind === 'permits') return mode.permits <= other.permits
    return mode.kind === 'shared' || other.kind === 'exclusive'
  }

  /** Either direction may be long, so they take turns with growing budgets. The first turn is free. */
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
