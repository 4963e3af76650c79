/**
 * The life of a claim: `enter`, then `wait` or `grant`, and finally `leave`, `expire` or `evict`. These
 * methods keep queues, sessions, cooldowns and replies consistent, and report each change. This class also
 * owns the cluster time.
 */

import { assert } from '../../../raft/assert.js'
import type { AccessControl } from '../access/access-control.js'
import { Budget, examinationOf, permissionWorkOf, workOf, workOfName } from '../backlog/budget.js'
import { Evictions } from '../backlog/evictions.js'
import { clearNames } from '../backlog/leftovers.js'
import type {
  ClaimOutcome,
  CommandReply,
  GrantedReply,
  Refused,
  ReportedReply,
  StoredResultReply,
  Token,
} from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import * as refusals from '../commands/refusals.js'
import type { Deadlines } from '../deadlines.js'
import { Deadlocks } from '../deadlocks/deadlocks.js'
import type { EntryEvents } from '../entry-events.js'
import { heapBytesOf } from '../held-bytes.js'
import type { NameAttributes } from '../names/name-attributes.js'
import type { EndReason } from '../names/name-change.js'
import type { Claim, NameAttribute } from '../names/queues.js'
import { ResultQuota } from '../names/result-quota.js'
import { dropExcusedMarker } from '../once/key-record.js'
import { keepUnknown, storedAnswer } from '../once/records.js'
import type { Eviction } from '../records/generated.js'
import type { Rules } from '../rules.js'
import { onOfferLeft, onRunLeft } from '../schedules/run-ends.js'
import type { Schedules } from '../schedules/schedules.js'
import type { Session, Sessions } from '../sessions/sessions.js'
import { type ClaimRequest, type Claims, checkPermits } from './claims.js'
import { forgetEndedGrants } from './ended-grants.js'
import { isGrantable } from './grant-rule.js'
import type { InterventionLog } from './intervention-log.js'

export class ClaimLifecycle {
  readonly resultQuota: ResultQuota
  readonly budget = new Budget()
  readonly deadlocks: Deadlocks = new Deadlocks(this)
  /** Limits the searches for reentrant claims, and the searches in `old-levels/deadlocks.ts`. */
  readonly searchBudget = new Budget()
  readonly sweepBudget = new Budget()
  readonly evictions = new Evictions()
  /**
   * After a change of the access policy, the first waiter of every name is rechecked, over several entries.
   * This is the last name that was rechecked, or undefined if no recheck is in progress.
   */
  recheckedUpTo: string | undefined
  /**
   * The cluster time after which nothing has been released. It is the previous entry's `at` until this
   * entry's first command begins.
   */
  unchangedSince = 0
  /** The `at` of the newest entry. Only this class changes it. */
  at = 0

  constructor(
    readonly expiries: Deadlines,
    readonly deadlines: Deadlines,
    readonly sessions: Sessions,
    readonly claims: Claims,
    readonly nameAttributes: NameAttributes,
    readonly schedules: Schedules,
    readonly access: AccessControl,
    readonly interventions: InterventionLog,
    readonly entryEvents: EntryEvents,
    /** Only `Machine` replaces the rules, when the feature level rises. */
    public rules: Rules,
  ) {
    this.resultQuota = new ResultQuota(this)
  }

  /** True if something has ended or is due, and is not removed yet. */
  get isBehind(): boolean {
    const isDue = this.expiries.isDue(this.at) || this.deadlines.isDue(this.at)
    return isDue || this.evictions.size + this.sessions.endings.size > 0
  }

  /** True if some claims may have ended without being removed yet: see `leftovers.ts`. */
  get mayHaveLeftovers(): boolean {
    return this.rules.leftovers.mayExist(this)
  }

  get #nextToken(): Token {
    return this.rules.tokensAreRevisions ? this.entryEvents.revision + 1 : this.claims.nextToken
  }

  advanceTo(at: number): void {
    const isLater = Number.isSafeInteger(at) && at >= this.at
    assert(isLater, 'the clock of the log never goes back', { from: this.at, to: at })
    this.unchangedSince = this.at
    this.at = at
  }

  /**
   * Turns `LIMIT` into `BUSY` while there is a backlog, because leftovers count toward limits, and a retry
   * may succeed once they are removed.
   */
  unlessBehind(reply: CommandReply): CommandReply {
    const isLimit = reply.kind === 'refused' && reply.code === 'LIMIT'
    return isLimit && this.rules.leftovers.mayBeInTheWay(this) ? refusals.LEFTOVERS_IN_THE_WAY : reply
  }

  checkData(data: string): Refused | undefined {
    const resultBytes = this.rules.resultRoom.bytesInLimit(this.nameAttributes)
    const bytes = this.claims.dataHeapBytes + resultBytes + heapBytesOf(data)
    if (bytes <= LIMITS.dataHeapBytesMax) return undefined
    return refusals.limitReached('bytes of data in the cluster', LIMITS.dataHeapBytesMax)
  }

  /** Adds a claim to the queues of all its names. The caller must then call `wait`, `grant` or `retract`. */
  enter(session: Session, request: ClaimRequest): Claim {
    const claim = this.claims.enter(session.id, request, this.at)
    this.sessions.addClaim(claim)
    return claim
  }

  /** If `waitMs` is undefined, the claim waits for as long as its session lives. */
  wait(claim: Claim, waitMs: number | undefined): CommandReply {
    if (waitMs !== undefined) this.claims.limitWait(claim, this.at + waitMs)
    this.claims.countWait(claim)
    this.entryEvents.change('queued', claim)
    return { kind: 'queued', claim: claim.id }
  }

  /** Grants a claim that has just entered. */
  grant(claim: Claim): GrantedReply {
    const granted = this.claims.grant(claim, this.#nextToken, this.at)
    this.#granted(claim, 0)
    return granted
  }

  /**
   * Grants the waiters in the grant queue that can have their names, as far as the budget allows. Waiters
   * that have ended or timed out are removed instead.
   */
  grantWaiters(): void {
    const { grantQueue } = this.claims
    while (!this.budget.isSpent && !grantQueue.isEmpty) {
      const claim = grantQueue.take()
      if (claim === undefined) this.budget.spend(LIMITS.skippingWork)
      else this.#examine(claim)
    }
  }

  /** Like `grantWaiters`, but for the waiters in `NewWaiters`. */
  grantNewWaiters(): void {
    while (!this.budget.isSpent) {
      const claim = this.claims.newWaiters.take()
      if (claim === undefined) return
      this.#examine(claim)
    }
  }

  #examine(claim: Claim): void {
    if (claim.options.fingerprint !== undefined) dropExcusedMarker(this, claim.names[0]!)
    const answer = this.answerFor(claim)
    if (this.isOver(claim)) this.expire(claim)
    else if (this.#isDenied(claim)) return
    else if (answer !== undefined) this.#replyWith(claim, answer)
    else if (isGrantable(claim)) this.#grantWaiting(claim)
    else if (!this.#refuseAfterResize(claim)) {
      this.budget.spend(examinationOf(claim))
      clearNames(this, claim.names)
    }
  }

  /**
   * Refuses a claim if a resize has left the semaphore's first waiter too large or in a deadlock. Returns
   * false if that waiter simply keeps waiting.
   */
  #refuseAfterResize(first: Claim): boolean {
    const { queue } = first.places[0]!
    if (first.mode.kind !== 'permits' || (queue.capacity?.id ?? 0) < first.id) return false
    const tooLarge = checkPermits(queue, first.mode)
    const victim = tooLarge ? { claim: first, refusal: tooLarge } : this.deadlocks.victimOfResize(first)
    if (victim === undefined) return false
    if (victim === 'postponed') {
      this.budget.spend(LIMITS.postponedSearchWork)
      this.claims.grantQueue.add(first)
    } else {
      this.budget.spend(workOf(victim.claim))
      this.endWait(victim.claim, victim.refusal, 'cancelled')
    }
    return true
  }

  /**
   * Rechecks the permissions of a session's waiters after its client has reconnected, perhaps with other
   * roles. To bound the grant queue, it may skip some or all of them. Those are checked before they are
   * granted.
   */
  recheckWaitersOf({ claims }: Session): void {
    if (!this.access.policy.isEnabled || claims.size === claims.heldCount || this.budget.isSpent) return
    if (this.rules.boundsGrantQueue && this.claims.grantQueue.isLong) return
    let left: number = LIMITS.recheckedAtOnceMax
    for (const claim of claims) {
      if (left-- === 0) return
      if (claim.token === undefined && claim.offer === undefined) this.claims.newWaiters.add(claim)
    }
  }

  recheckWaiters(): void {
    if (this.recheckedUpTo === undefined || this.budget.isSpent) return
    const { queues } = this.claims
    for (const name of queues.names.from(this.recheckedUpTo)) {
      if (name === this.recheckedUpTo) continue
      if (this.budget.isSpent) return
      this.budget.spend(LIMITS.recheckWork * workOfName(name))
      this.claims.reconsider(queues.get(name)!)
      this.recheckedUpTo = name
    }
    this.recheckedUpTo = undefined
  }

  /** Refuses a waiter whose session has lost its permission, and returns true in that case. */
  #isDenied(claim: Claim): boolean {
    const { principal } = this.sessions.get(claim.session)!
    const { rules } = this.access
    this.budget.spend(permissionWorkOf(claim, rules.roleCountOf(principal)))
    const denied = rules.check(principal, 'acquire', claim.names)
    if (denied === undefined) return false
    this.budget.spend(workOf(claim))
    if (claim.keyed !== undefined)
      this.sessions.recordLoss(this.sessions.get(claim.session)!, { kind: 'lost', token: 0, note: '' })
    this.endWait(claim, denied, 'cancelled')
    return true
  }

  #grantWaiting(claim: Claim): void {
    this.budget.spend(workOf(claim))
    const waitedMs = this.at - claim.since
    this.claims.uncountWait(claim)
    const granted = this.claims.grant(claim, this.#nextToken, this.at)
    // The waiter's client may have died, so non-repeatable work begins only when that client acquires again.
    this.decide(claim, claim.work?.repeatable === false ? { kind: 'askAgain', claim: claim.id } : granted)
    this.#granted(claim, waitedMs)
  }

  /** Returns the stored result or the refusal that a waiter for `once` work gets instead of a grant. */
  answerFor(claim: Claim): StoredResultReply | Refused | undefined {
    return claim.options.fingerprint === undefined ? undefined : storedAnswer(this, claim)
  }

  #replyWith(claim: Claim, answer: StoredResultReply | Refused): void {
    this.budget.spend(workOf(claim))
    this.endWait(claim, answer, answer.kind === 'refused' ? 'cancelled' : 'storedResult')
  }

  /**
   * True if the claim has ended, or its wait limit has passed. Such a claim is never granted, however late it
   * is removed.
   */
  isOver(claim: Claim, at = this.at): boolean {
    return (claim.waitLimit?.at ?? at + 1) <= at || this.hasEnded(claim, at)
  }

  /** True if the claim's session is over, or an eviction covers the claim. */
  hasEnded(claim: Claim, at = this.at): boolean {
    return this.#evictionOf(claim) !== undefined || this.sessions.get(claim.session)!.expiry.at <= at
  }

  #evictionOf(claim: Claim): Eviction | undefined {
    return this.rules.leftovers.evictionOf(this.evictions, claim)
  }

  /**
   * If both the wait limit and the session have ended, the earlier one is the reason. The session wins a tie.
   */
  #reasonToExpire({ session: id, waitLimit }: Claim): 'timeout' | 'expired' | 'closed' {
    const session = this.sessions.get(id)!
    const hasTimedOut = waitLimit !== undefined && waitLimit.at < session.expiry.at
    return hasTimedOut ? 'timeout' : session.ended || 'expired'
  }

  /**
   * Removes a claim that is over. A waiter that timed out only because of the backlog gets more time instead.
   */
  expire(claim: Claim): void {
    if (!this.#deservesExtension(claim)) return this.#remove(claim)
    this.budget.spend(examinationOf(claim))
    this.claims.extendWait(claim, this.at + LIMITS.waitExtensionMs)
    // The caller may have taken the claim from the grant queue, so queue it again.
    this.claims.newWaiters.add(claim)
  }

  /**
   * True if a waiter timed out only because of the backlog. Releases that came after its wait limit do not
   * count.
   */
  #deservesExtension(claim: Claim): boolean {
    if (this.hasEnded(claim)) return false
    const { at } = claim.waitLimit!
    const isInDoubt = at > this.unchangedSince || this.mayHaveLeftovers
    return isInDoubt && this.rules.leftovers.extendsWait(this, claim, at - 1)
  }

  #remove(claim: Claim): void {
    this.budget.spend(workOf(claim))
    const eviction = this.#evictionOf(claim)
    if (eviction !== undefined) return this.evict(claim, eviction)
    const reason = this.#reasonToExpire(claim)
    if (claim.token !== undefined) this.leave(claim, reason)
    else
      this.endWait(claim, reason === 'timeout' ? refusals.WAIT_TIMED_OUT : refusals.SESSION_EXPIRED, reason)
  }

  /** Call this before a request that refers to the claim, so that the request never finds a leftover. */
  removeIfEnded(claim: Claim | undefined): void {
    if (claim !== undefined && this.mayHaveLeftovers && this.hasEnded(claim)) this.#remove(claim)
  }

  /**
   * Ends an attribute that is due. If it is a stored result that still has waiters, answers one waiter
   * instead, and leaves the result for a later call.
   */
  expireAttribute(attribute: NameAttribute): void {
    const isResult = this.rules.resultReachesAllWaiters && attribute.kind === 'storedResult'
    const waiter = isResult ? this.claims.queues.get(attribute.name)!.waiting.first?.claim : undefined
    if (waiter !== undefined && this.answerFor(waiter) !== undefined) return this.#examine(waiter)
    this.budget.spend(workOfName(attribute.name))
    this.endAttribute(attribute)
  }

  /** Removes a waiting claim, and replies to its request with `outcome`. */
  endWait(claim: Claim, outcome: Refused | StoredResultReply | ReportedReply, reason: EndReason): void {
    // Do not reply twice: an offer for which a scheduled run is reserved has already received `askAgain`.
    const isAnswered = claim.offer && this.schedules.get(claim.names[0]!)!.reservation?.claim === claim.id
    if (!isAnswered) this.decide(claim, outcome)
    this.leave(claim, reason)
  }

  /**
   * Removes a claim from its session and its queues, reports the change, and starts its cooldowns. A waiting
   * upgrade of the claim is refused. If its work has begun, the outcome is recorded as unknown, unless the
   * acquire was cancelled.
   */
  leave(claim: Claim, reason: EndReason, cooldownMs = 0): void {
    if (claim.offer !== undefined) {
      this.retract(claim)
      return onOfferLeft(this, claim)
    }
    const upgrade = claim.token === undefined ? undefined : upgradeOf(claim)
    if (upgrade !== undefined) this.#endUpgrade(upgrade)
    if (claim.token === undefined) this.claims.uncountWait(claim)
    this.sessions.dropClaim(claim)
    this.claims.leave(claim)
    if (this.rules.forgetsEndedGrants && claim.keyed === undefined)
      forgetEndedGrants(this.sessions, this.claims, claim)
    this.entryEvents.change(
      'left',
      claim,
      reason,
      this.at - claim.since,
      this.sessions.get(claim.session)?.label,
    )
    this.startCooldowns(claim, cooldownEndOf(claim, reason, this.at), claim.isRun)
    if (cooldownMs > 0) this.startCooldowns(claim, this.at + cooldownMs, false)
    if (claim.isRun) onRunLeft(this, claim, reason)
    if (claim.hasBegun && reason !== 'cancelled') keepUnknown(this, claim, this.userOf(claim))
  }

  /**
   * Refuses the upgrade that waits for a name whose holders are being evicted, because the shared claim that
   * it would replace has ended.
   */
  endUpgradeIn(name: string): void {
    const upgrade = this.upgradeIn(name)
    if (upgrade !== undefined) this.#endUpgrade(upgrade)
  }

  /** Returns the upgrade that waits for this name. There is at most one, and it is the first waiter. */
  upgradeIn(name: string): Claim | undefined {
    const first = this.claims.queues.get(name)?.waiting.first?.claim
    return first !== undefined && first.options.upgradeToken > 0 ? first : undefined
  }

  #endUpgrade(upgrade: Claim): void {
    if (this.isOver(upgrade)) return this.#remove(upgrade)
    this.budget.spend(workOf(upgrade))
    this.endWait(upgrade, refusals.BASE_GONE, 'cancelled')
  }

  /**
   * Ends a claim by force, notifies its session, and records the intervention. The claim must be held, unless
   * it is a Redis or etcd key.
   */
  evict(claim: Claim, { kind, name, session: by, note }: Omit<Eviction, 'upTo'>): void {
    const { token = 0 } = claim
    this.interventions.add({ kind, name, token, session: by, note, at: this.at })
    const session = this.sessions.get(claim.session)!
    const notice = { kind: 'lost', token, note } as const
    this.sessions.recordLoss(session, notice)
    this.entryEvents.event({ kind: 'noticed', session: session.id, notice })
    this.leave(claim, 'forced')
  }

  update(claim: Claim, data: string): void {
    this.claims.update(claim, data)
    this.entryEvents.change('updated', claim)
  }

  downgrade(claim: Claim): void {
    this.claims.downgrade(claim)
    this.entryEvents.change('updated', claim)
  }

  /**
   * Removes a claim that has just entered, or an offer to run a schedule. No watcher has seen it, so nothing
   * is reported.
   */
  retract(claim: Claim): void {
    this.sessions.dropClaim(claim)
    this.claims.leave(claim)
  }

  suspend(name: string, forMs: number | undefined, note: string, by: string): void {
    const untilAt = forMs === undefined ? undefined : this.at + forMs
    this.nameAttributes.set({ kind: 'suspension', id: this.claims.nextId++, name, untilAt, note, by })
    this.entryEvents.noteAttribute(name)
  }

  endAttribute(attribute: NameAttribute): void {
    this.claims.reconsider(this.nameAttributes.remove(attribute))
    this.entryEvents.noteAttribute(attribute.name)
  }

  checkAttributes(): Refused | undefined {
    const count = this.rules.resultRoom.attributesInLimit(this.nameAttributes)
    return count < LIMITS.nameAttributesMax ? undefined : refusals.TOO_MANY_NAME_ATTRIBUTES
  }

  #granted(claim: Claim, waitedMs: number): void {
    this.sessions.startHolding(claim)
    this.entryEvents.change('granted', claim, '', waitedMs)
    const { upgradeToken } = claim.options
    if (upgradeToken === 0) return
    const base = this.claims.withToken(upgradeToken)!
    this.budget.spend(workOf(base))
    this.leave(base, 'upgraded')
  }

  /**
   * Starts the cooldowns of a restored cluster. The holders in the backup count as lost, so their lock delays
   * and minimum holds apply.
   */
  startCooldownsOf(backup: ClaimLifecycle): void {
    for (const claim of backup.claims.values()) {
      const isClosed = backup.#reasonToExpire(claim) === 'closed' && !backup.evictions.covers(claim)
      this.startCooldowns(
        claim,
        cooldownEndOf(claim, isClosed ? 'closed' : 'expired', this.at),
        claim.isRun,
        backup,
      )
      if (claim.hasBegun) keepUnknown(this, claim, backup.userOf(claim))
    }
  }

  /** Puts the claim's names in cooldown until `untilAt`. A longer cooldown is not shortened. */
  startCooldowns(claim: Claim, untilAt: number, isOfRun: boolean, origin: ClaimLifecycle = this): void {
    if (untilAt <= this.at) return
    const user = origin.userOf(claim)
    for (const name of claim.names)
      if (untilAt > (this.claims.queues.get(name)?.cooldown?.untilAt ?? 0))
        this.nameAttributes.set({ kind: 'cooldown', id: this.claims.nextId++, name, untilAt, user, isOfRun })
  }

  userOf({ session }: Claim): string {
    return this.sessions.get(session)!.principal.name
  }

  /**
   * Stores the outcome as the reply to the waiting request, and reports it. Redis and etcd keys are skipped,
   * because no request waits for them.
   */
  decide(claim: Claim, outcome: ClaimOutcome): void {
    if (claim.keyed !== undefined) return
    const session = this.sessions.get(claim.session)!
    const slot = session.slots.get(claim.slot)!
    assert(slot.seq === claim.seq, 'the slot of a waiting claim stays with it', { claim: claim.id })
    this.sessions.setReply(slot, outcome)
    this.entryEvents.event({ kind: 'decided', claim: claim.id, outcome })
  }
}

/**
 * Returns the end of the cooldown that the claim's options require if it leaves at `at`, or 0 if they require
 * none.
 */
function cooldownEndOf({ token, options, since }: Claim, reason: EndReason, at: number): number {
  if (token === undefined || reason === 'cancelled') return 0
  const { lockDelayMs, minHoldMs } = options
  const isLost = reason === 'expired' || reason === 'forced'
  return Math.max(minHoldMs > 0 ? since + minHoldMs : 0, isLost && lockDelayMs > 0 ? at + lockDelayMs : 0)
}

/**
 * Returns the upgrade that waits to replace this held claim. An upgrade is the first waiter of all its names.
 */
export function upgradeOf({ places, token }: Claim): Claim | undefined {
  const first = places[0]!.queue.waiting.first?.claim
  return first?.options.upgradeToken === token ? first : undefined
}
