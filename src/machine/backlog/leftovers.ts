/**
 * A leftover is a claim that has ended, with its session or by force, but that the backlog has not removed
 * yet. Reads skip leftovers, and a command first removes those on its names. If that exceeds its budget, the
 * command does not fail for good: its claim waits for the removal, or it gets `BUSY` and is retried.
 *
 * A name is granted only after the leftovers in the way are removed, so watchers never see two holders.
 */

import type { Claims } from '../claims/claims.js'
import { freePermits } from '../claims/grant-rule.js'
import type { Acquire, Refused } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { LEFTOVERS_IN_THE_WAY } from '../commands/refusals.js'
import type { Deadlines } from '../deadlines.js'
import type { Claim, LinkedClaims, NameAttribute, Queue } from '../names/queues.js'
import type { Eviction } from '../records/generated.js'
import type { SessionCounting, Sessions } from '../sessions/sessions.js'
import type { Budget } from './budget.js'
import type { Evictions } from './evictions.js'

export interface LeftoverState {
  readonly at: number
  readonly rules: { readonly leftovers: LeftoverRules }
  readonly claims: Claims
  readonly sessions: Sessions
  readonly expiries: Deadlines
  readonly evictions: Evictions
  readonly budget: Budget
  readonly sweepBudget: Budget
  readonly isBehind: boolean
  readonly mayHaveLeftovers: boolean
  hasEnded(claim: Claim, at?: number): boolean
  isOver(claim: Claim, at?: number): boolean
  answerFor(claim: Claim): object | undefined
  expire(claim: Claim): void
  expireAttribute(attribute: NameAttribute): void
  grantWaiters(): void
}

/** How the machine treats leftovers, which depends on the feature level. */
export interface LeftoverRules extends SessionCounting {
  mayExist(lifecycle: LeftoverState): boolean
  /** True if anything that has ended or is due may still be in the way of a command. */
  mayBeInTheWay(lifecycle: LeftoverState): boolean
  evictionOf(evictions: Evictions, claim: Claim): Eviction | undefined
  /** True if views omit this attribute because its time is up. */
  hasLapsed(attribute: NameAttribute, at: number): boolean
  /** Removes the leftovers in the way of an acquire, or refuses the acquire. */
  clearFor(lifecycle: LeftoverState, acquire: Acquire): Refused | undefined
  areFirst(lifecycle: LeftoverState, names: readonly string[]): boolean
  /** True if the claim's wait limit should be extended: see `waitsOnlyForBacklog`. */
  extendsWait(lifecycle: LeftoverState, claim: Claim, at: number): boolean
  /**
   * True if a new steal must be retried later, because an earlier steal still waits for one of these names.
   */
  delaysSteal(lifecycle: LeftoverState, names: readonly string[]): boolean
  /** True if a steal whose eviction took several entries should now end the name's cooldown. */
  stealEndsCooldown(lifecycle: LeftoverState, name: string): boolean
}

export const LEFTOVERS: LeftoverRules = {
  mayExist: ({ evictions, sessions, expiries, at }) =>
    evictions.size + sessions.endedBySize.size > 0 || expiries.isDue(at),
  mayBeInTheWay: (lifecycle) => lifecycle.isBehind,
  evictionOf: (evictions, claim) => evictions.of(claim),
  hasLapsed: isDue,
  countSessions: (sessions, ended) => sessions - ended,
  clearFor,
  areFirst: hasLeftoverFirst,
  extendsWait: waitsOnlyForBacklog,
  delaysSteal,
  // End the cooldown only while the stealing claim still waits. Otherwise that claim may already have held
  // the name, and left a cooldown of its own.
  stealEndsCooldown: isStealFirst,
}

/**
 * Removes the leftovers in the way of an acquire. Joining a group is refused while it has leftovers, because
 * watchers such as barriers would count them as members.
 */
function clearFor(lifecycle: LeftoverState, { names, mode }: Acquire): Refused | undefined {
  if (mode.kind !== 'member') clearNames(lifecycle, names)
  else if (!names.every((name) => clearGroup(lifecycle, name))) return LEFTOVERS_IN_THE_WAY
  return undefined
}

/**
 * True if an earlier steal still waits for one of the names. It must be granted first, because a later steal
 * can evict only holders.
 */
function delaysSteal(lifecycle: LeftoverState, names: readonly string[]): boolean {
  if (lifecycle.evictions.size === 0 && lifecycle.claims.grantQueue.isEmpty) return false
  return names.some((name) => isStealFirst(lifecycle, name))
}

function isStealFirst({ claims }: LeftoverState, name: string): boolean {
  return claims.queues.get(name)?.waiting.first?.claim.options.steal === true
}

/**
 * Removes the leftovers on these names, as far as the budget allows, and ends their attributes that are due.
 * Leftovers behind a live waiter are in nobody's way, and stay.
 */
export function clearNames(lifecycle: LeftoverState, names: readonly string[]): void {
  if (!lifecycle.rules.leftovers.mayBeInTheWay(lifecycle)) return
  for (const name of names) {
    const queue = lifecycle.claims.queues.get(name)
    if (queue === undefined) continue
    clearList(lifecycle, queue.waiting, true)
    if (lifecycle.mayHaveLeftovers) clearList(lifecycle, queue.granted, false)
    for (const attribute of [queue.cooldown, queue.suspension, queue.storedResult]) {
      const isAwaited = attribute?.kind === 'storedResult' && queue.waiting.count > 0
      if (attribute !== undefined && isDue(attribute, lifecycle.at) && !isAwaited)
        lifecycle.expireAttribute(attribute)
    }
  }
}

function clearGroup(lifecycle: LeftoverState, name: string): boolean {
  const members = lifecycle.claims.queues.get(name)?.members
  return members === undefined || !lifecycle.mayHaveLeftovers || clearList(lifecycle, members, false)
}

/**
 * Removes the leftovers from a list, and returns false if it had to stop early. The first leftover is removed
 * even if the budget is spent, unless it is also overdrawn: see `isOverdrawnAfter`.
 */
function clearList(lifecycle: LeftoverState, list: LinkedClaims, isHeadOnly: boolean): boolean {
  const { budget } = lifecycle
  const mayLook = beginSweep(lifecycle)
  let isFirst = true
  for (let place = list.first; place !== undefined;) {
    const { claim, next } = place
    if (!mayLook(claim)) return false
    if (lifecycle.isOver(claim)) {
      if (isFirst ? budget.isOverdrawnAfter(0) : budget.isSpent) return false
      isFirst = false
      lifecycle.expire(claim)
    } else if (isHeadOnly) return true
    place = isHeadOnly ? list.first : next
  }
  return true
}

/** True if the first holder or the first waiter of one of these names has ended or timed out. */
export function hasLeftoverFirst(lifecycle: LeftoverState, names: readonly string[]): boolean {
  return names.some((name) => {
    const queue = lifecycle.claims.queues.get(name)
    return [queue?.granted.first, queue?.waiting.first].some(
      (place) => place && lifecycle.isOver(place.claim),
    )
  })
}

/**
 * True if only the backlog has kept this waiter from getting its names or its stored result by the time `at`.
 * If the search runs out of budget, it assumes so whenever there may be leftovers.
 */
function waitsOnlyForBacklog(lifecycle: LeftoverState, claim: Claim, at: number): boolean {
  const mayLook = beginSweep(lifecycle)
  return claim.places.every(({ queue }) => {
    if (lifecycle.answerFor(claim) !== undefined) return true
    if (isBlocked(lifecycle, queue, claim, at)) return false
    return hasRoom(lifecycle, queue, claim, at, mayLook) ?? lifecycle.mayHaveLeftovers
  })
}

/**
 * True if a suspension or a cooldown keeps the claim out. A steal ignores the cooldown, because its eviction
 * will end it.
 */
function isBlocked({ evictions }: LeftoverState, queue: Queue, claim: Claim, at: number): boolean {
  const { name, cooldown, suspension } = queue
  if (suspension !== undefined && !isDue(suspension, at)) return true
  const isStolen = claim.options.steal && evictions.get('steal', name) !== undefined
  return cooldown !== undefined && !isDue(cooldown, at) && !isStolen
}

/**
 * True if the live holders, and the live waiters ahead of the claim, leave room for it. Undefined if the
 * search runs out of budget.
 */
function hasRoom(
  lifecycle: LeftoverState,
  queue: Queue,
  claim: Claim,
  at: number,
  mayLook: (claim: Claim) => boolean,
): boolean | undefined {
  const { mode, options } = claim
  let free = mode.kind === 'permits' ? freePermits(queue, mode) - mode.permits : 0
  if (mode.kind !== 'permits' || lifecycle.mayHaveLeftovers)
    for (let place = queue.granted.first; place !== undefined; place = place.next) {
      const holder = place.claim
      if (!mayLook(holder)) return undefined
      if (lifecycle.hasEnded(holder, at)) free += holder.permitNumbers?.length ?? 0
      else if (mode.kind === 'shared' && holder.mode.kind === 'shared') break
      else if (mode.kind !== 'permits' && holder.token !== options.upgradeToken) return false
    }
  for (let place = queue.waiting.first!; place.claim !== claim && free >= 0; place = place.next!) {
    const waiter = place.claim
    if (!mayLook(waiter)) return undefined
    if (lifecycle.isOver(waiter, at)) continue
    // A waiter on several names counts as a blocker, because it may have to wait for its other names.
    if (waiter.names.length > 1 || mode.kind === 'exclusive' || waiter.mode.kind === 'exclusive') return false
    if (waiter.mode.kind === 'permits') free -= waiter.mode.permits
  }
  return free >= 0
}

/** Counts the holders that have not ended, without visiting those that an eviction covers. */
export function countLiveHolders(lifecycle: LeftoverState, { name, granted }: Queue): number {
  if (!lifecycle.mayHaveLeftovers) return granted.count
  const upTo = lifecycle.evictions.upTo(name)
  let count = 0
  for (let place = granted.last; place !== undefined && place.claim.token! > upTo; place = place.previous)
    if (!lifecycle.hasEnded(place.claim)) count++
  return count
}

/**
 * Starts a search for leftovers. Call the returned function before looking at each claim, and stop when it
 * returns false. The searches of an entry share one budget, but a short search is always allowed.
 */
export function beginSweep({ sweepBudget }: LeftoverState): (claim: Claim) => boolean {
  let looked = 0
  return ({ names }) => {
    sweepBudget.spend(Math.ceil(names.length / LIMITS.namesPerLook))
    return ++looked <= LIMITS.sweepLooksMin || !sweepBudget.isSpent
  }
}

export function isDue({ untilAt }: { readonly untilAt?: number | undefined }, at: number): boolean {
  return untilAt !== undefined && untilAt <= at
}
