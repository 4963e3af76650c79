/**
 * The sessions: their deadlines, and the replies to their requests. A session that is not renewed for its TTL
 * expires, with all its claims. Each slot stores the reply to its newest request: see `RequestId`.
 */

import { IdMap } from '../../collections/id-map.js'
import { LinearHashMap } from '../../collections/linear-hash-map.js'
import { PagedMap } from '../../collections/paged-map.js'
import { type UserUsage, UserUsages } from '../access/user-usage.js'
import { Tasks } from '../backlog/tasks.js'
import type {
  CommandReply,
  Notice,
  OpenAdapter,
  OpenOperator,
  OpenSession,
  Principal,
  Refused,
  SessionId,
  UserQuota,
} from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import {
  limitReached,
  PERMITS_GONE,
  SESSION_EXPIRED,
  SESSION_FOREIGN,
  SESSION_UNKNOWN,
} from '../commands/refusals.js'
import { type Deadline, Deadlines } from '../deadlines.js'
import {
  grantBytes,
  lossBytes,
  promisedBytes,
  reservationOf,
  sessionBytes,
  slotBytes,
} from '../held-bytes.js'
import type { Claim } from '../names/queues.js'
import type { Bookkeeping, ChangeTracker } from '../records/dirty-records.js'
import type { SessionRecord, SlotRecord } from '../records/generated.js'
import { renewalLoadOf } from './renewal-load.js'
import { SessionClaims } from './session-claims.js'
import { RESERVED_SESSIONS } from './session-uses.js'
import { toStored } from './stored-replies.js'

/** The expiry time of a key without a TTL, and of a steady session: see `isSteady`. */
export const NEVER = Number.MAX_SAFE_INTEGER

export interface Session extends Bookkeeping {
  readonly kind: 'session'
  readonly id: SessionId
  /**
   * The kind of session:
   * - `client`: an ordinary session.
   * - `adapter`: a node makes one principal's Redis and etcd writes in it.
   * - `lease`: it has keys, and nodes renew it for a client that knows its `lease` id.
   * - `key`: it gives one key its lifetime, and ends with that key.
   * - `operator`: a client makes only interventions in it.
   */
  readonly use: SessionRecord['use']
  readonly lease: string
  readonly key: number
  /**
   * Only the session of a single key can change its TTL, or have a TTL of 0, which means that it never
   * expires.
   */
  ttlMs: number
  readonly label: string
  readonly openedAt: number
  /** The session is over from the very millisecond at which cluster time reaches this deadline. */
  readonly expiry: Deadline
  /** The cluster time of the last logged renewal if `isSteady`, and otherwise 0. */
  renewedAt: number
  /** Set when the session's end is reported. Its claims and slots are then removed in steps. */
  ended: '' | 'expired' | 'closed'
  placeBySize: Deadline | undefined
  readonly slots: PagedMap<RequestSlot>
  /** The held and waiting claims, ordered by id. */
  readonly claims: SessionClaims
  /**
   * The session's user and roles. A reconnect, or a write with a lease, can change the roles but never the
   * user.
   */
  principal: Principal
  /** All sessions of a user share this object. */
  readonly usage: UserUsage
  /** The most recent claims that the session lost by force, kept in case its client was disconnected. */
  losses: readonly Notice[]
}

/** The newest request of a slot and its reply. The reply `queued` is replaced when the claim is decided. */
export interface RequestSlot extends Bookkeeping {
  readonly kind: 'slot'
  readonly session: SessionId
  readonly number: number
  seq: number
  /**
   * The hash of the request, or 0 if it is unknown, in which case any request with this seq counts as a
   * repeat.
   */
  hash: number
  reply: CommandReply
  /**
   * The greatest seq that was refused while this request was waiting, or 0. No request up to that seq is ever
   * performed.
   */
  refusedSeq: number
}

export interface SessionCounting {
  /**
   * Returns how many of a user's sessions count toward its quota, if `ended` of them have ended and are not
   * removed yet.
   */
  countSessions(sessions: number, ended: number): number
}

export class Sessions {
  /** The sessions that have ended and are not removed yet, ordered by end time. */
  readonly endings = new Deadlines()
  /**
   * The sessions that have ended and still have claims, smallest first. Here `at` is the number of claims.
   */
  readonly endedBySize = new Deadlines()
  nextId: SessionId = 1
  /** The sum of `renewalLoadOf` over the open sessions. No reply of the machine depends on it. */
  renewalLoad = 0
  readonly usages: UserUsages
  readonly tasks: Tasks

  readonly #deadlines: Deadlines
  readonly #dirtyRecords: ChangeTracker<Session | RequestSlot>
  readonly #byId = new IdMap<Session>()
  /** The sessions of single keys. They are kept apart, so that a listing need not skip a million of them. */
  readonly #ofKeys = new IdMap<Session>()
  /**
   * The open sessions by `handleOf`. Clients choose session keys, so these are hashed as strings with a
   * secret seed, which V8 does not use for numbers.
   */
  readonly #byKey: LinearHashMap<Session>
  #heldBytes = 0
  #promisedBytes = 0

  constructor(deadlines: Deadlines, dirtyRecords: ChangeTracker<Session | RequestSlot>, hashSeed: number) {
    this.#byKey = new LinearHashMap(hashSeed)
    this.usages = new UserUsages(hashSeed)
    this.tasks = new Tasks(hashSeed)
    this.#deadlines = deadlines
    this.#dirtyRecords = dirtyRecords
  }

  /** Includes sessions that have ended and are being removed. */
  get size(): number {
    return this.#byId.size + this.#ofKeys.size
  }

  get openCount(): number {
    return this.size - this.endings.size
  }

  get heldBytes(): number {
    return this.#heldBytes + this.#promisedBytes
  }

  /** The part of `heldBytes` that claims may still allocate: see `promisedBytes` in `held-bytes.ts`. */
  get promisedBytes(): number {
    return this.#promisedBytes
  }

  get(id: SessionId): Session | undefined {
    return this.#byId.get(id) ?? this.#ofKeys.get(id)
  }

  withKey(key: number): Session | undefined {
    return this.#byKey.get(String(key))
  }

  /** The returned session may have passed its deadline: see `isOver`. */
  withLease(lease: string): Session | undefined {
    return this.#byKey.get(handleOf({ use: 'lease', lease, key: 0 }))
  }

  *values(): Generator<Session, void> {
    yield* this.#byId.values()
    yield* this.#ofKeys.values()
  }

  /** Returns the sessions in id order from `first`, except those of single keys. */
  listed(first: SessionId): IterableIterator<Session> {
    return this.#byId.values(first)
  }

  /**
   * Opens a session. A repeat with the same key returns the live session with its original id and TTL, and
   * updates its roles.
   */
  open(command: OpenSession, at: number, quota: UserQuota, leftovers: SessionCounting): CommandReply {
    const known = this.withKey(command.key)
    const isKnown = known !== undefined && !isOver(known, at)
    const { key, ttlMs, label, principal } = command
    const refused = isKnown
      ? this.#reopen(known, command)
      : this.checkRoom(principal.name, 1, quota, leftovers)
    if (refused !== undefined) return refused
    const session = isKnown
      ? known
      : this.create({ use: 'client', lease: '', key, ttlMs, label, principal }, at, at + ttlMs)
    return { kind: 'opened', session: session.id, ttlMs: session.ttlMs }
  }

  openReserved({ op, key, label, principal }: OpenAdapter | OpenOperator, at: number): CommandReply {
    const use = op === 'openAdapter' ? 'adapter' : 'operator'
    const { account, max, ttlMs, remedy } = RESERVED_SESSIONS[use]
    const fields = { use, lease: '', key, ttlMs, label, principal } as const
    const known = this.#byKey.get(handleOf(fields))
    if (known !== undefined && !isOver(known, at))
      return known.principal.name === principal.name
        ? { kind: 'opened', session: known.id, ttlMs }
        : SESSION_FOREIGN
    if ((this.usages.get(account)?.sessions ?? 0) >= max) return limitReached(`${use} sessions`, max, remedy)
    return { kind: 'opened', session: this.create(fields, at, at + ttlMs).id, ttlMs }
  }

  checkRoom(name: string, count: number, quota: UserQuota, leftovers: SessionCounting): Refused | undefined {
    if (this.size + count > LIMITS.sessionsMax)
      return limitReached('sessions', LIMITS.sessionsMax, 'close some first')
    const { sessions = 0, endedSessions = 0 } = this.usages.get(name) ?? {}
    if (quota.sessions === 0 || leftovers.countSessions(sessions, endedSessions) + count <= quota.sessions)
      return undefined
    return limitReached('sessions of this user', quota.sessions, 'close some first')
  }

  #reopen(session: Session, { principal }: OpenSession): Refused | undefined {
    if (session.principal.name !== principal.name) return SESSION_FOREIGN
    this.setPrincipal(session, principal)
    return undefined
  }

  /** The principal must have the same name as before. */
  setPrincipal(session: Session, principal: Principal): void {
    this.#dirtyRecords.touch(session)
    this.#heldBytes -= sessionBytes(session)
    session.principal = principal
    this.#heldBytes += sessionBytes(session)
  }

  /** Makes the session of a single key expire `ttlMs` after `at`, or never if that is 0. */
  setTtl(session: Session, ttlMs: number, at: number): void {
    this.setExpiry(session, ttlMs === 0 ? NEVER : at + ttlMs, 0)
    session.ttlMs = ttlMs
  }

  setExpiry(session: Session, expiresAt: number, renewedAt: number): void {
    this.#dirtyRecords.touch(session)
    session.renewedAt = renewedAt
    this.#deadlines.move(session.expiry, expiresAt)
  }

  recordLoss(session: Session, notice: Notice): void {
    this.#dirtyRecords.touch(session)
    const losses = [...session.losses, notice]
    const forgotten = losses.splice(0, losses.length - LIMITS.lossesPerSessionMax)
    this.#heldBytes += lossBytes([notice]) - lossBytes(forgotten)
    session.losses = losses
  }

  remember(session: Session, number: number, seq: number, hash: number, reply: CommandReply): void {
    const slot =
      session.slots.get(number) ??
      this.#addSlot(session, { kind: 'slot', session: session.id, number, seq, hash, reply, refusedSeq: 0 })
    this.setReply(slot, reply)
    slot.seq = seq
    slot.hash = hash
    slot.refusedSeq = 0
  }

  setReply(slot: RequestSlot, reply: CommandReply): void {
    this.#dirtyRecords.touch(slot)
    this.#heldBytes -= slotBytes(slot)
    slot.reply = toStored(reply, slot.number)
    this.#heldBytes += slotBytes(slot)
  }

  refuseUpTo(slot: RequestSlot, seq: number): void {
    if (seq <= slot.refusedSeq) return
    this.#dirtyRecords.touch(slot)
    slot.refusedSeq = seq
  }

  /** Marks the session as ended. Its requests are refused from here on, and a new session may use its key. */
  end(session: Session, reason: 'expired' | 'closed', at: number): void {
    this.#dirtyRecords.touch(session)
    this.#deadlines.remove(session.expiry)
    // A newer session may already have this key.
    const handle = handleOf(session)
    if (this.#byKey.get(handle) === session) this.#byKey.delete(handle)
    session.ended = reason
    this.renewalLoad -= renewalLoadOf(session)
    session.expiry.at = Math.min(session.expiry.at, at)
    this.endings.put(session.expiry)
    session.usage.endedSessions++
    this.#placeBySize(session)
  }

  #placeBySize(session: Session): void {
    if (session.ended === '') return
    const { id, claims, placeBySize } = session
    if (placeBySize !== undefined) this.endedBySize.remove(placeBySize)
    session.placeBySize = claims.size === 0 ? undefined : this.endedBySize.add('session', id, claims.size)
  }

  /**
   * Removes some slots of an ended session that has no claims left, and with the last slot the session
   * itself. Returns the number of removed slots.
   */
  forgetSome(session: Session): number {
    const slots = session.slots.takeLastPage()
    for (const slot of slots) {
      this.#dirtyRecords.remove(slot)
      this.#heldBytes -= slotBytes(slot)
    }
    if (session.slots.size === 0) {
      this.endings.remove(session.expiry)
      session.usage.endedSessions--
      this.#drop(session)
    }
    return slots.length
  }

  #drop(session: Session): void {
    this.#heldBytes -= sessionBytes(session)
    this.#dirtyRecords.remove(session)
    this.#mapOf(session).delete(session.id)
    this.usages.leave(accountOf(session))
  }

  #mapOf({ use }: Session): IdMap<Session> {
    return use === 'key' ? this.#ofKeys : this.#byId
  }

  /**
   * Refuses a wrong key, and a session that is over or unknown. The session of a single key accepts no
   * request.
   */
  authenticate(id: SessionId, key: number, at: number): Refused | undefined {
    const session = this.#byId.get(id)
    if (session !== undefined && session.key === key && isOver(session, at)) return SESSION_EXPIRED
    if (session !== undefined) return session.key === key ? undefined : SESSION_FOREIGN
    return id < this.nextId ? SESSION_EXPIRED : SESSION_UNKNOWN
  }

  /** Restores a session from its record. Call this in id order, before restoring slots and claims. */
  restore(record: SessionRecord): void {
    this.#add(record).isRecorded = true
  }

  restoreSlot(record: SlotRecord): void {
    this.#addSlot(this.#byId.get(record.session)!, record).isRecorded = true
  }

  #addSlot(session: Session, record: SlotRecord): RequestSlot {
    const slot = newSlot(record)
    session.slots.set(slot.number, slot)
    this.#heldBytes += slotBytes(slot)
    return slot
  }

  /** Creates a session without checking any limit. */
  create(
    {
      use,
      lease,
      key,
      ttlMs,
      label,
      principal,
    }: Pick<Session, 'use' | 'lease' | 'key' | 'ttlMs' | 'label' | 'principal'>,
    at: number,
    expiresAt: number,
  ): Session {
    const id = this.nextId++
    const session = this.#add({
      kind: 'session',
      id,
      use,
      lease,
      key,
      ttlMs,
      label,
      openedAt: at,
      expiry: { at: expiresAt },
      renewedAt: 0,
      losses: [],
      ended: '',
      principal,
    })
    this.#dirtyRecords.touch(session)
    return session
  }

  addClaim(claim: Claim): void {
    const session = this.get(claim.session)!
    const { claims, usage, principal } = session
    claims.append(claim)
    this.#placeBySize(session)
    this.#promisedBytes += promisedBytes(claim, principal.name)
    usage.names += claim.names.length
    usage.resultBytes += reservationOf(claim)
    usage.waiters++
    this.tasks.add(claim)
  }

  startHolding(claim: Claim): void {
    const { claims, usage } = this.get(claim.session)!
    claims.onGranted()
    this.#promisedBytes -= grantBytes(claim)
    usage.waiters--
    this.tasks.startHolding(claim)
  }

  dropClaim(claim: Claim): void {
    const session = this.get(claim.session)!
    const { claims, usage, slots, principal } = session
    if ((claim.permitNumbers?.length ?? 0) > LIMITS.permitsRememberedMax)
      this.#forgetGrant(slots.get(claim.slot)!, claim)
    claims.remove(claim)
    this.#placeBySize(session)
    this.#promisedBytes -= promisedBytes(claim, principal.name)
    usage.names -= claim.names.length
    usage.resultBytes -= reservationOf(claim)
    if (claim.token === undefined) usage.waiters--
    this.tasks.remove(claim)
    if (session.use !== 'key' || session.ended !== '') return
    this.#deadlines.remove(session.expiry)
    this.#drop(session)
  }

  /**
   * Drops the stored reply to a grant of many permits when its claim ends. Otherwise the permit numbers in
   * one session's slots could take 700 MiB.
   */
  #forgetGrant(slot: RequestSlot, { seq }: Claim): void {
    if (slot.seq === seq && slot.reply.kind === 'granted') this.setReply(slot, PERMITS_GONE)
  }

  #add(record: SessionRecord): Session {
    const { id, use, lease, key, ttlMs, label, openedAt, expiry, losses, ended, principal } = record
    const deadlines = ended === '' ? this.#deadlines : this.endings
    const session: Session = {
      kind: 'session',
      id,
      use,
      lease,
      key,
      ttlMs,
      label,
      openedAt,
      expiry: deadlines.add('session', id, expiry.at),
      renewedAt: record.renewedAt,
      ended,
      placeBySize: undefined,
      slots: new PagedMap(),
      claims: new SessionClaims(),
      losses,
      principal,
      usage: this.usages.join(accountOf(record)),
      isRecorded: false,
      isGone: false,
      dirty: undefined,
    }
    this.#mapOf(session).add(id, session)
    if (ended === '') this.renewalLoad += renewalLoadOf(session)
    // An open session takes over the key from any older session that is over.
    if (ended !== '') session.usage.endedSessions++
    else if (use !== 'key') this.#byKey.set(handleOf(session), session)
    this.#heldBytes += sessionBytes(session)
    return session
  }
}

/** True if the session has ended or passed its deadline, whether or not that has been reported. */
export function isOver({ ended, expiry }: Pick<SessionRecord, 'ended' | 'expiry'>, at: number): boolean {
  return ended !== '' || expiry.at <= at
}

/**
 * False if the session is over, or is a lease that has lost a key by force: its client notices that loss only
 * when a renewal fails. The lease still runs to its deadline, so its other keys last as long as the client
 * expects.
 */
export function isRenewable(
  session: Pick<SessionRecord, 'use' | 'losses' | 'ended' | 'expiry'>,
  at: number,
): boolean {
  return !isOver(session, at) && (session.use !== 'lease' || session.losses.length === 0)
}

/** The user in whose quota the session counts. */
export function accountOf({ use, principal }: Pick<Session, 'use' | 'principal'>): string {
  return use === 'adapter' || use === 'operator' ? RESERVED_SESSIONS[use].account : principal.name
}

/**
 * Returns the lookup key of an open session. Other kinds of sessions get a prefix, so that a client's key can
 * never find them.
 */
function handleOf({ use, key, lease }: Pick<Session, 'use' | 'key' | 'lease'>): string {
  return use === 'client' ? String(key) : `${use} ${use === 'lease' ? lease : key}`
}

function newSlot({ session, number, seq, hash, reply, refusedSeq }: SlotRecord): RequestSlot {
  return {
    kind: 'slot',
    session,
    number,
    seq,
    hash,
    reply: toStored(reply, number),
    refusedSeq,
    isRecorded: false,
    isGone: false,
    dirty: undefined,
  }
}
