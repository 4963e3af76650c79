/**
 * Performs each request of a session exactly once (P5). A repeat of a slot's newest request gets the stored
 * reply, an older request is refused, and a newer one is performed and its reply stored. See
 * docs/reference/guarantees.md for the replies that are not stored.
 */

import { claimsAt } from './backlog/tasks.js'
import { acquireAny } from './claims/acquire-any.js'
import { type ClaimLifecycle, upgradeOf } from './claims/claim-lifecycle.js'
import { grantOf, isBeforeAll } from './claims/claims.js'
import { isGrantable } from './claims/grant-rule.js'
import type { InterventionHandler } from './claims/intervention-handler.js'
import { resize } from './claims/resize.js'
import type {
  Acquire,
  Cancel,
  CommandReply,
  Downgrade,
  Offer,
  Refused,
  Release,
  Request,
  Update,
  UserQuota,
} from './commands/command.js'
import { LIMITS } from './commands/limits.js'
import * as refusals from './commands/refusals.js'
import { hashRequest } from './commands/request-hash.js'
import { costOfLookingAt } from './deadlocks/wait-for.js'
import type { AdapterRequests } from './keys/adapter-requests.js'
import type { Claim, Queue } from './names/queues.js'
import { finish, settle } from './once/outcomes.js'
import { keepResult, storedAnswer, unlessDropped } from './once/records.js'
import { begin, replyByRecord, withFittingDescription } from './once/runs.js'
import { forgetSchedule, runSchedule } from './schedules/interventions.js'
import { offer } from './schedules/offers.js'
import type { RequestSlot, Session } from './sessions/sessions.js'

const RELEASED: CommandReply = { kind: 'released' }
const CANCELLED: CommandReply = { kind: 'cancelled' }
const DONE: CommandReply = { kind: 'done', count: 1 }

export class Requests {
  readonly #lifecycle: ClaimLifecycle
  readonly #interventionHandler: InterventionHandler
  readonly #adapterRequests: AdapterRequests

  constructor(
    lifecycle: ClaimLifecycle,
    interventionHandler: InterventionHandler,
    adapterRequests: AdapterRequests,
  ) {
    this.#adapterRequests = adapterRequests
    this.#lifecycle = lifecycle
    this.#interventionHandler = interventionHandler
  }

  /** `refusal` is set if the request has failed validation. */
  perform(session: Session, request: Request, refusal: Refused | undefined): CommandReply {
    if (request.op === 'cancel') return this.#cancel(session, request)
    // An invalid request is not hashed, because it may have parts that this version does not understand.
    const hash = refusal === undefined ? hashRequest(request) : 0
    const slot = session.slots.get(request.slot)
    if (slot?.seq === request.seq) return this.#repeat(session, slot, request, hash)
    if (slot !== undefined && request.seq < slot.seq) return refusals.STALE_REQUEST
    if (slot !== undefined && this.#isBusy(slot, request)) return refusals.SLOT_BUSY
    const reply = refusal ?? this.#performNew(session, request)
    const isFinal = reply.kind !== 'refused' || reply.code !== 'BUSY'
    // `BUSY` is stored only in adapter sessions. An adapter tells its client that nothing was done, so a late
    // copy of the request must not be performed.
    if (isFinal || session.use === 'adapter') this.#remember(session, request, hash, reply)
    return reply
  }

  #performNew(session: Session, request: Exclude<Request, Cancel>): CommandReply {
    const lifecycle = this.#lifecycle
    if (lifecycle.mayHaveLeftovers) lifecycle.removeIfEnded(lifecycle.claims.withToken(tokenIn(request)))
    return this.#denial(session, request) ?? lifecycle.unlessBehind(this.#dispatch(session, request))
  }

  #repeat(
    session: Session,
    slot: RequestSlot,
    request: Exclude<Request, Cancel>,
    hash: number,
  ): CommandReply {
    if (slot.hash !== hash && slot.hash !== 0 && hash !== 0) return refusals.OTHER_REQUEST
    if (hash !== 0 && !this.#couldHaveCaused(request, slot.reply)) return refusals.OTHER_REQUEST
    if (slot.reply.kind !== 'storedResult') return slot.reply
    return this.#denial(session, request) ?? this.#repeatStoredResult(request)
  }

  /**
   * True if this request could have produced the stored reply. The hash cannot prove that, because a client
   * can forge it. These checks keep a small request from getting a large grant, and a large request from
   * staying in a node's memory while a small claim waits.
   */
  #couldHaveCaused(request: Request, reply: CommandReply): boolean {
    if (reply.kind === 'granted') return (reply.permitNumbers?.length ?? 0) <= permitsOf(request)
    if (reply.kind === 'grantedAny')
      return request.op === 'acquireAny' && reply.grants.length <= request.names.length
    if (reply.kind !== 'queued') return true
    if (request.op !== 'acquire') return false
    const { names, data } = this.#lifecycle.claims.get(reply.claim)!
    if (request.data.length > data.length) return false
    return names.length === request.names.length && names.every((name, k) => name === request.names[k])
  }

  /**
   * True if the request must be refused because the slot's acquire still waits. The refusal is recorded, so
   * the request is not performed later when the slot is free.
   */
  #isBusy(slot: RequestSlot, { seq }: Request): boolean {
    if (slot.reply.kind !== 'queued') return seq <= slot.refusedSeq
    this.#lifecycle.sessions.refuseUpTo(slot, seq)
    return true
  }

  /**
   * Returns `PERMISSION_DENIED` if the access policy forbids the request. A session may always release its
   * own claims, but needs permission to leave a successor, a cooldown or a result.
   */
  #denial(session: Session, request: Exclude<Request, Cancel>): Refused | undefined {
    const { principal } = session
    const { rules } = this.#lifecycle.access
    switch (request.op) {
      case 'acquire': {
        const { names, options } = request
        const denied = rules.check(principal, 'acquire', names)
        return denied ?? (options.steal ? rules.check(principal, 'force', names) : undefined)
      }
      case 'acquireAny':
        return rules.check(principal, 'acquire', request.names)
      case 'update':
      case 'downgrade':
        return rules.check(principal, 'acquire', this.#namesHeld(session, request.token))
      case 'forceRelease':
      case 'suspend':
      case 'resume':
      case 'resize':
      case 'runSchedule':
      case 'forgetSchedule':
        return rules.check(principal, 'force', [request.name])
      case 'finish':
        return request.notDone ? undefined : rules.check(principal, 'acquire', [request.name])
      case 'settle':
        return (
          rules.check(principal, 'acquire', [request.name]) ?? rules.check(principal, 'force', [request.name])
        )
      case 'requestRelease':
        return rules.check(principal, 'release-others', [request.name])
      case 'release':
        return isPlainRelease(request)
          ? undefined
          : rules.check(principal, 'acquire', this.#namesHeld(session, request.token))
      case 'swap':
      case 'grantLease':
      case 'unknownRequest':
        return undefined
    }
  }

  #quotaOf({ principal }: Session): UserQuota {
    return this.#lifecycle.access.rules.quotaOf(principal)
  }

  /**
   * Returns the names of the session's claim with this token. It returns none for another session's claim,
   * because a refusal would reveal them.
   */
  #namesHeld(session: Session, token: number): readonly string[] {
    const claim = this.#lifecycle.claims.withToken(token)
    return claim?.session === session.id ? claim.names : []
  }

  #dispatch(session: Session, request: Exclude<Request, Cancel>): CommandReply {
    if (this.#lifecycle.rules.missingCommands.has(request.op)) return refusals.UNSUPPORTED
    switch (request.op) {
      case 'unknownRequest':
        return refusals.UNSUPPORTED
      case 'acquire':
        return request.offer === undefined
          ? this.#acquire(session, request)
          : this.#offer(session, request, request.offer)
      case 'runSchedule':
        return runSchedule(this.#lifecycle, request)
      case 'forgetSchedule':
        return forgetSchedule(this.#lifecycle, request.name)
      case 'acquireAny':
        return acquireAny(this.#lifecycle, session, request)
      case 'resize':
        return resize(this.#lifecycle, request)
      case 'finish':
        return finish(this.#lifecycle, session, request)
      case 'settle':
        return settle(this.#lifecycle, session, request)
      case 'release':
        return this.#release(session, request)
      case 'update':
        return this.#update(session, request)
      case 'downgrade':
        return this.#downgrade(session, request)
      case 'swap':
      case 'grantLease':
        return this.#adapterRequests.perform(session, request)
      default:
        return this.#interventionHandler.perform(session, request)
    }
  }

  #offer(session: Session, command: Acquire, offered: Offer): CommandReply {
    if (!this.#lifecycle.rules.hasSchedules) return refusals.UNSUPPORTED
    // A scheduled run may leave a cooldown on its name, which counts against the limit of name attributes.
    const checkRoom = (): Refused | undefined =>
      this.#lifecycle.checkAttributes() ?? this.#checkRoom(session, command)
    return offer(this.#lifecycle, session, { ...command, offer: offered }, checkRoom)
  }

  #acquire(session: Session, command: Acquire): CommandReply {
    const lifecycle = this.#lifecycle
    const reply = this.#clear(command) ?? this.#replyAtOnce(session, command)
    if (reply !== undefined)
      return this.#isDueToLeftover(reply, command) ? refusals.LEFTOVERS_IN_THE_WAY : reply
    const claim = lifecycle.enter(
      session,
      command.work ? withFittingDescription(lifecycle, session, command) : command,
    )
    const isWaiting = !isGrantable(claim)
    const isExtended =
      isWaiting &&
      command.waitMs === 0 &&
      lifecycle.rules.leftovers.extendsWait(lifecycle, claim, lifecycle.at)
    const refusal = this.#checkWait(session, claim, command, isWaiting && !isExtended)
    if (refusal !== undefined) {
      lifecycle.retract(claim)
      return refusal
    }
    if (isWaiting) return lifecycle.wait(claim, isExtended ? LIMITS.waitExtensionMs : command.waitMs)
    if (command.work !== undefined) begin(lifecycle, claim, command.work)
    return lifecycle.grant(claim)
  }

  #clear(command: Acquire): Refused | undefined {
    const refusal = this.#lifecycle.rules.leftovers.clearFor(this.#lifecycle, command)
    if (refusal === undefined) this.#lifecycle.grantNewWaiters()
    return refusal
  }

  /**
   * True if a leftover may have caused the refusal. `CONFLICT` and `UPGRADE_BEHIND` depend on a name's first
   * holder or waiter, which may have ended.
   */
  #isDueToLeftover(reply: CommandReply, { names }: Acquire): boolean {
    const isOfFirst =
      reply === refusals.UPGRADE_BEHIND || (reply.kind === 'refused' && reply.code === 'CONFLICT')
    return isOfFirst && this.#lifecycle.rules.leftovers.areFirst(this.#lifecycle, names)
  }

  /**
   * Refuses a try-lock that would have to wait, a waiter beyond the user's quota, and a claim that closes a
   * deadlock. Even a grantable claim can close one, by overtaking claims that its owner waits for. A steal
   * skips the last two checks, because it has already evicted the holders.
   */
  #checkWait(session: Session, claim: Claim, { waitMs }: Acquire, isWaiting: boolean): Refused | undefined {
    if (waitMs === 0 && isWaiting) {
      this.#lifecycle.entryEvents.noteRefusal(claim.names)
      return refusals.NOT_FREE
    }
    if (claim.options.steal) return undefined
    const { waiters } = this.#quotaOf(session)
    if (isWaiting && waiters > 0 && session.usage.waiters > waiters)
      return refusals.limitReached('waiting claims of this user', waiters, 'try again later')
    return this.#lifecycle.deadlocks.check(claim)
  }

  /**
   * Returns the reply if the acquire needs no new claim: a refusal, a stored result, or a reentrant grant.
   * For a steal, it also evicts the holders.
   */
  #replyAtOnce(session: Session, command: Acquire): CommandReply | undefined {
    const lifecycle = this.#lifecycle
    const { options, work } = command
    const first = lifecycle.rules.recordsWork
      ? (replyByRecord(lifecycle, session, command) ?? this.#checkRoom(session, command))
      : ((work && refusals.UNSUPPORTED) ??
        this.#checkRoom(session, command) ??
        storedAnswer(lifecycle, command))
    return (
      first ??
      this.#checkResultRoom(session, command) ??
      (options.upgradeToken > 0 ? this.#checkUpgrade(session, command) : undefined) ??
      (options.reentrant ? this.#reenter(session, command) : undefined) ??
      this.#checkQuota(session, command) ??
      (options.steal ? this.#interventionHandler.steal(session, command) : undefined)
    )
  }

  #checkRoom(session: Session, command: Acquire): Refused | undefined {
    const { options } = command
    const leavesCooldown = options.lockDelayMs + options.minHoldMs > 0
    const tooMany = leavesCooldown ? this.#lifecycle.checkAttributes() : undefined
    if (tooMany !== undefined) return tooMany
    if (session.claims.size >= LIMITS.claimsPerSessionMax)
      return refusals.limitReached('claims per session', LIMITS.claimsPerSessionMax)
    return (
      this.#lifecycle.checkData(command.data) ??
      this.#lifecycle.claims.checkRoom(command, this.#lifecycle.rules)
    )
  }

  /** Checks the user's quota of names. An upgrade is exempt, because its names are already counted. */
  #checkQuota(session: Session, { names, options }: Acquire): Refused | undefined {
    const { names: max } = this.#quotaOf(session)
    const isMore = max > 0 && options.upgradeToken === 0
    if (!isMore || session.usage.names + names.length <= max) return undefined
    return refusals.tooManyNames(max)
  }

  #checkResultRoom({ principal }: Session, { options }: Acquire): Refused | undefined {
    const { rules, resultQuota } = this.#lifecycle
    return options.fingerprint === undefined ? undefined : rules.resultRoom.checkClaim(resultQuota, principal)
  }

  /**
   * Answers a repeated request whose reply was a stored result, by looking the result up again. The request
   * is never performed again.
   */
  #repeatStoredResult(request: Request): CommandReply {
    return (
      (request.op === 'acquire' ? storedAnswer(this.#lifecycle, request) : undefined) ??
      refusals.STORED_RESULT_GONE
    )
  }

  /**
   * Refuses an upgrade without a matching shared claim, or behind another upgrade, a successor or a steal.
   * Those wait for the shared claim, so the upgrade would deadlock.
   */
  #checkUpgrade(session: Session, { names, options }: Acquire): Refused | undefined {
    const base = this.#lifecycle.claims.withToken(options.upgradeToken)
    if (base?.session !== session.id || base.mode.kind !== 'shared' || base.holdCount > 1)
      return refusals.NOT_SHARED
    if (base.names.length !== names.length || !names.every((name) => base.names.includes(name)))
      return refusals.NOT_SHARED
    const isBehind = base.places.some(({ queue }) => isBeforeAll(queue.waiting.first?.claim))
    return isBehind ? refusals.UPGRADE_BEHIND : undefined
  }

  /**
   * Increments the hold count of the owner's claim on these names. If several claims qualify, it uses the one
   * that was granted first.
   */
  #reenter(session: Session, { names, mode, options }: Acquire): CommandReply | undefined {
    const { searchBudget, claims } = this.#lifecycle
    const queues = new Set(names.map((name) => claims.queues.get(name)))
    let first: Claim | undefined
    let looked = 0
    for (const claim of this.#reentrantCandidates(session, names[0]!, options.owner)) {
      if (searchBudget.isSpent && ++looked > LIMITS.reentrantSearchMin) break
      searchBudget.spend(costOfLookingAt(claim))
      if (claim.session !== session.id || claim.options.owner !== options.owner) continue
      if (claim.mode.kind !== mode.kind && claim.mode.kind !== 'exclusive') continue
      if (!isOnAll(queues, claim) || this.#lifecycle.hasEnded(claim)) continue
      // Skip a claim that a waiting upgrade will replace, because its token ends with it.
      if (upgradeOf(claim) !== undefined) continue
      if (first === undefined || claim.token! < first.token!) first = claim
    }
    if (first === undefined) return undefined
    claims.setHoldCount(first, first.holdCount + 1)
    return grantOf(first)
  }

  #reentrantCandidates(session: Session, name: string, owner: string): Iterable<Claim> {
    const granted = this.#lifecycle.claims.queues.get(name)?.granted
    const held = this.#lifecycle.sessions.tasks.get(session.id, owner)?.held
    if (granted === undefined || held === undefined) return []
    if (Math.min(granted.count, held.size) > LIMITS.reentrantSearchMax) return []
    return held.size < granted.count ? claimsAt(held) : granted
  }

  #release(session: Session, command: Release): CommandReply {
    const { token, successor, cooldownMs, result, dropsResult } = command
    const claim = this.#findHeld(session, token)
    if ('code' in claim) return claim
    if (claim.holdCount > 1) {
      this.#lifecycle.claims.setHoldCount(claim, claim.holdCount - 1)
      return RELEASED
    }
    if (result !== undefined && claim.options.fingerprint === undefined) return refusals.NO_RESULT_HERE
    const tooMuch = result && this.#lifecycle.rules.resultRoom.checkResult(this.#lifecycle, result.result)
    if (tooMuch !== undefined) return tooMuch
    if (cooldownMs > 0 && claim.mode.kind === 'member') return refusals.NO_COOLDOWN_HERE
    const tooMany = cooldownMs > 0 ? this.#lifecycle.checkAttributes() : undefined
    if (tooMany !== undefined) return tooMany
    if (successor > 0 && !this.#promote(successor, claim)) return refusals.NOT_A_SUCCESSOR
    if (result !== undefined)
      keepResult(
        this.#lifecycle,
        claim,
        unlessDropped(this.#lifecycle, result.result, dropsResult),
        result.resultTtlMs,
      )
    this.#lifecycle.leave(claim, 'released', cooldownMs)
    return RELEASED
  }

  /**
   * Makes a waiter the successor of a claim, and returns false if it does not qualify. A successor must not
   * have other names, because it could block this queue while it waits for them.
   */
  #promote(id: number, { names, mode }: Claim): boolean {
    const successor = this.#lifecycle.claims.get(id)
    if (successor === undefined || successor.token !== undefined || mode.kind !== 'exclusive') return false
    // A queue key cannot be a successor, because its etcd client would still wait for the older keys.
    if (successor.keyed !== undefined || this.#lifecycle.isOver(successor)) return false
    if (!successor.names.every((name) => names.includes(name))) return false
    this.#lifecycle.claims.promote(successor)
    return true
  }

  #update(session: Session, { token, data }: Update): CommandReply {
    const claim = this.#findHeld(session, token)
    if ('code' in claim) return claim
    const tooMuch = this.#lifecycle.checkData(data)
    if (tooMuch !== undefined) return tooMuch
    this.#lifecycle.update(claim, data)
    return DONE
  }

  #downgrade(session: Session, { token }: Downgrade): CommandReply {
    const claim = this.#findHeld(session, token)
    if ('code' in claim) return claim
    if (claim.mode.kind !== 'exclusive' || claim.options.fingerprint !== undefined)
      return refusals.NOT_EXCLUSIVE
    this.#lifecycle.downgrade(claim)
    return DONE
  }

  /** Returns the session's claim with this token, or a refusal. */
  #findHeld(session: Session, token: number): Claim | Refused {
    if (token >= this.#lifecycle.claims.nextToken) return refusals.TOKEN_NEVER_GRANTED
    const claim = this.#lifecycle.claims.withToken(token)
    if (claim === undefined) {
      const loss = session.losses.find((notice) => notice.token === token)
      return loss === undefined ? refusals.TOKEN_GONE : refusals.endedByForce(loss.note)
    }
    return claim.session === session.id ? claim : refusals.TOKEN_FOREIGN
  }

  /**
   * Undoes the acquire with this slot and seq, which gets `CANCELLED` if it is repeated or arrives later. It
   * has no effect on an older request of the slot, on a refused one, or on other operations.
   */
  #cancel(session: Session, command: Cancel): CommandReply {
    const slot = session.slots.get(command.slot)
    if (slot === undefined || command.seq > slot.seq) {
      if (slot !== undefined && this.#isBusy(slot, command)) return refusals.SLOT_BUSY
      this.#remember(session, command, 0, refusals.CANCELLED)
    } else if (command.seq === slot.seq && CANCELLABLE.has(slot.reply.kind)) {
      for (const id of this.#claimsIn(slot.reply)) this.#undoAcquire(id)
      this.#lifecycle.sessions.setReply(slot, refusals.CANCELLED)
    }
    return CANCELLED
  }

  #claimsIn(reply: CommandReply): readonly number[] {
    if (reply.kind !== 'grantedAny') return 'claim' in reply ? [reply.claim] : []
    return reply.grants.flatMap(({ token }) => this.#lifecycle.claims.withToken(token)?.id ?? [])
  }

  /** The claim may already be gone, if a request in another slot has released it. */
  #undoAcquire(id: number): void {
    this.#lifecycle.removeIfEnded(this.#lifecycle.claims.get(id))
    const claim = this.#lifecycle.claims.get(id)
    if (claim === undefined) return
    if (claim.token === undefined) this.#lifecycle.endWait(claim, refusals.CANCELLED, 'cancelled')
    else if (claim.holdCount > 1) this.#lifecycle.claims.setHoldCount(claim, claim.holdCount - 1)
    else this.#lifecycle.leave(claim, 'cancelled')
  }

  #remember(session: Session, { slot, seq }: Request, hash: number, reply: CommandReply): void {
    this.#lifecycle.sessions.remember(session, slot, seq, hash, reply)
  }
}

/** True if the release sets no successor, cooldown or result, and so needs no permission. */
export function isPlainRelease({ successor, cooldownMs, result }: Release): boolean {
  return successor === 0 && cooldownMs === 0 && result === undefined
}

function tokenIn(request: Request): number {
  if (request.op === 'acquire') return request.options.upgradeToken
  return 'token' in request ? request.token : 0
}

/**
 * True if the claim is in all these queues. It compares queues and not names, because comparing long names is
 * slow.
 */
function isOnAll(queues: ReadonlySet<Queue | undefined>, { places }: Claim): boolean {
  return places.filter(({ queue }) => queues.has(queue)).length === queues.size
}

const CANCELLABLE: ReadonlySet<CommandReply['kind']> = new Set([
  'queued',
  'granted',
  'grantedAny',
  'storedResult',
  'askAgain',
  'began',
] as const)

function permitsOf(request: Request): number {
  return request.op === 'acquire' && request.mode.kind === 'permits' ? request.mode.permits : 0
}
