/**
 * A leftover is a claim that has ended, with its session or by force, and that the backlog has not removed yet. It
 * counts nowhere. Reads skip it. A command first removes the leftovers of its names. If they are too many for its
 * budget, it is not refused because of them: its claim waits for their removal, or it gets `BUSY`, to be repeated.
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

/** What these functions need of `ClaimLifecycle`. */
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

/** How the machine treats what has ended and is not removed yet. */
export interface LeftoverRules extends SessionCounting {
  /** Whether there may be claims that have ended, and that don't count. */
  mayExist(lifecycle: LeftoverState): boolean
  /** Whether anything that has ended or is due may still be in the way of a command. */
  mayBeInTheWay(lifecycle: LeftoverState): boolean
  /** The eviction in progress by which this claim has already ended. */
  evictionOf(evictions: Evictions, claim: Claim): Eviction | undefined
  /** Whether views leave this attribute out. */
  hasLapsed(attribute: NameAttribute, at: number): boolean
  /** Makes way for an acquire, or refuses it. */
  clearFor(lifecycle: LeftoverState, acquire: Acquire): Refused | undefined
  /** See `hasLeftoverFirst`. */
  areFirst(lifecycle: LeftoverState, names: readonly string[]): boolean
  /** Whether the wait of this claim is extended: see `waitsOnlyForBacklog`. */
  extendsWait(lifecycle: LeftoverState, claim: Claim, at: number): boolean
  /** Whether a new steal must let an earlier one have these names first. */
  delaysSteal(lifecycle: LeftoverState, names: readonly string[]): boolean
  /** Whether a steal that has waited for the removal of the holders ends the cooldown of the name. */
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
  // If other work has removed the holders, the steal may have had the name, and left a cooldown of its own.
  stealEndsCooldown: isStealFirst,
}

/** Watchers count the members of a group, as a barrier does. So nobody joins before the leftovers have left. */
function clearFor(lifecycle: LeftoverState, { names, mode }: Acquire): Refused | undefined {
  if (mode.kind !== 'member') clearNames(lifecycle, names)
  else if (!names.every((name) => clearGroup(lifecycle, name))) return LEFTOVERS_IN_THE_WAY
  return undefined
}

/** A steal that waits for leftovers gets its names first. Otherwise a later one could not take them from it. */
function delaysSteal(lifecycle: LeftoverState, names: readonly string[]): boolean {
  if (lifecycle.evictions.size === 0 && lifecycle.claims.grantQueue.isEmpty) return false
  return names.some((name) => isStealFirst(lifecycle, name))
}

function isStealFirst({ claims }: LeftoverState, name: string): boolean {
  return claims.queues.get(name)?.waiting.first?.claim.options.steal === true
}

/**
 * Ends the attributes of these names that are due, and removes their leftovers as far as the budget goes.
 * Only the first waiters are looked at: those behind a live one are in nobody's way.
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

/** Removes the leftovers among the members of a group. Returns false if some may remain. */
function clearGroup(lifecycle: LeftoverState, name: string): boolean {
  const members = lifecycle.claims.queues.get(name)?.members
  return members === undefined || !lifecycle.mayHaveLeftovers || clearList(lifecycle, members, false)
}

/**
 * The first one is removed even if the budget is spent, unless it is overdrawn: an acquire may have 64 names, and the
 * first claim of each of them 64 more. Returns false if it had to stop early.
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

/** Whether a claim that is over is the first holder or the first waiter of one of these names. */
export function hasLeftoverFirst(lifecycle: LeftoverState, names: readonly string[]): boolean {
  return names.some((name) => {
    const queue = lifecycle.claims.queues.get(name)
    return [queue?.granted.first, queue?.waiting.first].some(
      (place) => place && lifecycle.isOver(place.claim),
    )
  })
}

/**
 * Whether this waiter would have had its names, or its stored result, at the time `at` if the backlog had been done by
 * then. True also if there are leftovers and too many claims to look at.
 */
function waitsOnlyForBacklog(lifecycle: LeftoverState, claim: Claim, at: number): boolean {
  const mayLook = beginSweep(lifecycle)
  return claim.places.every(({ queue }) => {
    if (lifecycle.answerFor(claim) !== undefined) return true
    if (isBlocked(lifecycle, queue, claim, at)) return false
    return hasRoom(lifecycle, queue, claim, at, mayLook) ?? lifecycle.mayHaveLeftovers
  })
}

/** A steal ends the cooldown of a name when the last holder is removed. */
function isBlocked({ evictions }: LeftoverState, queue: Queue, claim: Claim, at: number): boolean {
  const { name, cooldown, suspension } = queue
  if (suspension !== undefined && !isDue(suspension, at)) return true
  const isStolen = claim.options.steal && evictions.get('steal', name) !== undefined
  return cooldown !== undefined && !isDue(cooldown, at) && !isStolen
}

/** Whether the live holders and the live waiters before the claim leave room for it. Undefined if it is unknown. */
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
    // A waiter with other names may have to wait for those.
    if (waiter.names.length > 1 || mode.kind === 'exclusive' || waiter.mode.kind === 'exclusive') return false
    if (waiter.mode.kind === 'permits') free -= waiter.mode.permits
  }
  return free >= 0
}

/** The number of holders that have not ended. Those that an eviction covers are not looked at again. */
export function countLiveHolders(lifecycle: LeftoverState, { name, granted }: Queue): number {
  if (!lifecycle.mayHaveLeftovers) return granted.count
  const upTo = lifecycle.evictions.upTo(name)
  let count = 0
  for (let place = granted.last; place !== undefined && place.claim.token! > upTo; place = place.previous)
    if (!lifecycle.hasEnded(place.claim)) count++
  return count
}

/** The sweeps of one entry have a common budget, and a short one is always made. Returns what to ask before each look. */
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
