/**
 * Handles steals, forced releases, suspensions, resumptions and requests to release. All holders lose a name
 * at the same moment, but if there are many, some remain as leftovers for a while.
 */

import { workOf } from '../backlog/budget.js'
import { beginSweep, clearNames, countLiveHolders } from '../backlog/leftovers.js'
import type {
  Acquire,
  CommandReply,
  ForceRelease,
  Refused,
  RequestRelease,
  Resume,
  SessionId,
  Suspend,
} from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import * as refusals from '../commands/refusals.js'
import type { Claim } from '../names/queues.js'
import type { Eviction, Intervention } from '../records/generated.js'
import { onSteal } from '../schedules/interventions.js'
import type { Session } from '../sessions/sessions.js'
import type { ClaimLifecycle } from './claim-lifecycle.js'

export class InterventionHandler {
  readonly #lifecycle: ClaimLifecycle

  constructor(lifecycle: ClaimLifecycle) {
    this.#lifecycle = lifecycle
  }

  perform(session: Session, command: ForceRelease | RequestRelease | Suspend | Resume): CommandReply {
    clearNames(this.#lifecycle, [command.name])
    this.#lifecycle.grantNewWaiters()
    switch (command.op) {
      case 'forceRelease':
        return this.#forceRelease(session, command)
      case 'requestRelease':
        return this.#requestRelease(command)
      case 'suspend':
        return this.#suspend(session, command)
      case 'resume':
        return this.#resume(session, command)
    }
  }

  /**
   * Evicts the holders on behalf of a claim that is about to enter. Refuses the steal if one of the names is
   * suspended.
   */
  steal(session: Session, { names, label }: Acquire): Refused | undefined {
    for (const name of names) {
      const { suspension } = this.#lifecycle.claims.queues.get(name) ?? {}
      if (suspension !== undefined) return refusals.suspended(name, suspension.note)
    }
    const tooMuch =
      this.#checkEarlierSteals(names) ?? this.#checkUpgrades(names) ?? this.#checkEvictions(names)
    if (tooMuch !== undefined) return tooMuch
    const note =
      label === '' ? `stolen by session ${session.id}` : `stolen by session ${session.id}, ${label}`
    for (const name of names) {
      this.#evict('steal', session, name, note)
      onSteal(this.#lifecycle, name)
    }
    return undefined
  }

  #checkEarlierSteals(names: readonly string[]): Refused | undefined {
    const isDelayed = this.#lifecycle.rules.leftovers.delaysSteal(this.#lifecycle, names)
    return isDelayed ? refusals.LEFTOVERS_IN_THE_WAY : undefined
  }

  #forceRelease(session: Session, { name, token, note }: ForceRelease): CommandReply {
    if (token === 0) {
      const tooMuch = this.#checkUpgrades([name]) ?? this.#checkEvictions([name])
      if (tooMuch !== undefined) return tooMuch
      const queue = this.#lifecycle.claims.queues.get(name)
      const count = queue === undefined ? 0 : countLiveHolders(this.#lifecycle, queue)
      this.#evict('forceRelease', session, name, note)
      return count === 0 ? refusals.NOBODY_HOLDS : { kind: 'done', count }
    }
    const claim = this.#withToken(name, token)
    if (claim === undefined) return refusals.NOBODY_HOLDS
    this.#lifecycle.evict(claim, { kind: 'forceRelease', session: session.id, name, note })
    return { kind: 'done', count: 1 }
  }

  /** Evicts all current holders: as many as the budget allows now, and the rest in later entries. */
  #evict(kind: Eviction['kind'], session: Session, name: string, note: string): void {
    const upTo = this.#lifecycle.claims.nextToken - 1
    const eviction: Eviction = { kind, name, upTo, session: session.id, note }
    if (this.#removeHolders(eviction)) return this.#endCooldown(eviction)
    this.#lifecycle.evictions.add(eviction)
    this.#lifecycle.endUpgradeIn(name)
  }

  /**
   * Refuses an eviction if ending the upgrades that wait for its names would overdraw the budget. They cannot
   * be left to a later entry. The first upgrade is not counted.
   */
  #checkUpgrades(names: readonly string[]): Refused | undefined {
    const [first, ...others] = new Set(names.flatMap((name) => this.#lifecycle.upgradeIn(name) ?? []))
    const work = others.reduce((sum, upgrade) => sum + workOf(upgrade), 0)
    if (first === undefined || !this.#lifecycle.budget.isOverdrawnAfter(work)) return undefined
    const remedy = others.length === 0 ? 'try again' : 'try again, or steal fewer names at once'
    return refusals.refuse('LIMIT', `too many claims would end at this moment; ${remedy}`)
  }

  /**
   * Limits the number of evictions in progress, because a checkpoint stores them all in one record. A name
   * without holders needs no eviction.
   */
  #checkEvictions(names: readonly string[]): Refused | undefined {
    const { queues } = this.#lifecycle.claims
    const held = names.filter((name) => queues.get(name)?.granted.first !== undefined)
    if (held.length === 0 || this.#lifecycle.evictions.size + held.length <= LIMITS.evictionsMax)
      return undefined
    return refusals.limitReached(
      'names can lose their holders at a time',
      LIMITS.evictionsMax,
      'try again in a moment',
    )
  }

  /** Continues an eviction as far as the budget allows. Returns true when it is complete. */
  continueEviction(eviction: Eviction): boolean {
    if (!this.#removeHolders(eviction)) return false
    if (this.#lifecycle.rules.leftovers.stealEndsCooldown(this.#lifecycle, eviction.name))
      this.#endCooldown(eviction)
    return true
  }

  #removeHolders(eviction: Eviction): boolean {
    const { claims, budget } = this.#lifecycle
    const holder = (): Claim | undefined => claims.queues.get(eviction.name)?.granted.first?.claim
    for (let first = holder(); first !== undefined && first.token! <= eviction.upTo; first = holder()) {
      if (budget.isSpent) return false
      budget.spend(workOf(first))
      this.#lifecycle.evict(first, eviction)
    }
    return true
  }

  #endCooldown({ kind, name }: Eviction): void {
    const { cooldown } = this.#lifecycle.claims.queues.get(name) ?? {}
    if (kind === 'steal' && cooldown !== undefined) this.#lifecycle.endAttribute(cooldown)
  }

  #requestRelease({ name, token, note }: RequestRelease): CommandReply {
    const count = this.#requestReleaseFrom(this.#claims(name, token), note)
    if (count === undefined) return refusals.LEFTOVERS_IN_THE_WAY
    return count === 0 ? refusals.NOBODY_HOLDS : { kind: 'done', count }
  }

  #suspend(session: Session, { name, forMs, note }: Suspend): CommandReply {
    const tooMany = this.#lifecycle.checkAttributes()
    if (tooMany !== undefined) return tooMany
    const { label, principal } = session
    const by = principal.name === '' ? label : `${label} (${principal.name})`.trim()
    this.#lifecycle.suspend(name, forMs, note, this.#lifecycle.rules.recordsWhoSuspends ? by : '')
    this.#record('suspend', session.id, name, 0, note)
    const count = this.#requestReleaseFrom(this.#claims(name, 0), refusals.withNote('suspended', note))
    return { kind: 'done', count: count ?? 0 }
  }

  #resume(session: Session, { name, note }: Resume): CommandReply {
    const { suspension } = this.#lifecycle.claims.queues.get(name) ?? {}
    if (suspension === undefined) return refusals.NOT_SUSPENDED
    this.#lifecycle.endAttribute(suspension)
    this.#record('resume', session.id, name, 0, note)
    return { kind: 'done', count: 1 }
  }

  /**
   * Asks the oldest holders to release: at least one, and as many as the budget allows. Returns how many were
   * asked, or undefined if too many leftovers precede the first live holder.
   */
  #requestReleaseFrom(claims: Iterable<Claim>, note: string): number | undefined {
    const mayLook = beginSweep(this.#lifecycle)
    let count = 0
    for (const claim of claims) {
      if (this.#lifecycle.mayHaveLeftovers && this.#lifecycle.hasEnded(claim)) {
        if (mayLook(claim)) continue
        return count === 0 ? undefined : count
      }
      const { session, token } = claim
      const notice = { kind: 'releaseRequested', token: token!, note } as const
      this.#lifecycle.entryEvents.event({ kind: 'noticed', session, notice })
      this.#lifecycle.budget.spend(1)
      count++
      if (this.#lifecycle.budget.isSpent) break
    }
    return count
  }

  #claims(name: string, token: number): Iterable<Claim> {
    if (token === 0) return this.#lifecycle.claims.queues.get(name)?.granted ?? []
    const claim = this.#withToken(name, token)
    return claim === undefined ? [] : [claim]
  }

  #withToken(name: string, token: number): Claim | undefined {
    const claim = this.#lifecycle.claims.withToken(token)
    return claim?.names.includes(name) ? claim : undefined
  }

  #record(kind: Intervention['kind'], session: SessionId, name: string, token: number, note: string): void {
    this.#lifecycle.interventions.add({ kind, name, token, session, note, at: this.#lifecycle.at })
  }
}
