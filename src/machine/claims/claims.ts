/**
 * All claims, and the waiters that may be granted next. When a claim leaves or is granted, the first waiter
 * of each of its names is queued for examination. It is examined only after the removals in progress, so that
 * a claim that is about to be removed is not granted first (P4, fault 45).
 */

import { assert } from '../../../raft/assert.js'
import { IdMap } from '../../collections/id-map.js'
import { workOf } from '../backlog/budget.js'
import { GrantQueue, type WaiterGroup } from '../backlog/grant-queue.js'
import { NewWaiters } from '../backlog/new-waiters.js'
import type {
  Acquire,
  ClaimId,
  GrantedReply,
  Mode,
  Offer,
  PermitsMode,
  Refused,
  SessionId,
  Token,
  WorkRun,
} from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { exceedsCapacity, limitReached, otherUse } from '../commands/refusals.js'
import type { Deadlines } from '../deadlines.js'
import { BYTES, claimBytes, heapBytesOf, permitsBytes, reservationOf, textBytes } from '../held-bytes.js'
import { LeasedKeys } from '../keys/leased-keys.js'
import { QueueKeys } from '../keys/queue-keys.js'
import { type Claim, type Queue, type QueuePlace, Queues } from '../names/queues.js'
import type { ChangeTracker } from '../records/dirty-records.js'
import type { ClaimRecord, KeyFields } from '../records/generated.js'
import { forEach, type Steps, sorted, sortedById } from '../steps.js'
import { isCampaign } from './campaign.js'
import { isGrantable, isSameUse, useOf, type WorkRules } from './grant-rule.js'
import { MinHolds } from './min-holds.js'

import { PermitNumbers } from './permit-numbers.js'
import { WaitAges } from './wait-ages.js'

const SHARED = { kind: 'shared' } as const
/**
 * The ranks above all priorities. An upgrade has the rank `first`, a successor at least `first`, and a steal
 * `stealing`.
 */
const RANK = { first: LIMITS.priorityMax + 1, stealing: Number.MAX_SAFE_INTEGER } as const
const NOWHERE: readonly QueuePlace[] = []

export interface ClaimRequest
  extends Pick<Acquire, 'slot' | 'seq' | 'names' | 'mode' | 'label' | 'data' | 'options'> {
  readonly keyed?: KeyFields
  readonly work?: WorkRun | undefined
  readonly offer?: Offer | undefined
  readonly isRun?: boolean
}

export class Claims {
  readonly queues: Queues
  readonly queueKeys: QueueKeys
  readonly leasedKeys: LeasedKeys
  readonly grantQueue: GrantQueue
  readonly newWaiters: NewWaiters
  readonly waits = new WaitAges()
  /** Like `waits`, but without the candidates in elections. */
  readonly lockWaits = new WaitAges()
  nextId: ClaimId = 1
  /** Greater than every token granted so far. All names share this counter, which is never reset (P2). */
  nextToken: Token = 1

  readonly #deadlines: Deadlines
  readonly #dirtyRecords: ChangeTracker<Claim>
  readonly minHolds = new MinHolds()
  readonly #byId = new IdMap<Claim>()
  readonly #byToken = new IdMap<Claim>()
  #dataHeapBytes = 0
  #heldBytes = 0
  #reservedResultBytes = 0

  constructor(
    deadlines: Deadlines,
    dirtyRecords: ChangeTracker<Claim | WaiterGroup>,
    groupMax: number,
    hashSeed: number,
    isLease: (session: SessionId) => boolean,
  ) {
    this.queues = new Queues(hashSeed)
    this.queueKeys = new QueueKeys(hashSeed)
    this.leasedKeys = new LeasedKeys(hashSeed, isLease)
    this.grantQueue = new GrantQueue(this, dirtyRecords, groupMax)
    this.newWaiters = new NewWaiters(this.grantQueue)
    this.#deadlines = deadlines
    this.#dirtyRecords = dirtyRecords
  }

  get size(): number {
    return this.#byId.size
  }

  get dataHeapBytes(): number {
    return this.#dataHeapBytes
  }

  /** The bytes that held and waiting claims have reserved in the result quota. */
  get reservedResultBytes(): number {
    return this.#reservedResultBytes
  }

  get heldBytes(): number {
    return this.#heldBytes + this.queues.size * BYTES.queue + this.grantQueue.heldBytes
  }

  get heldCount(): number {
    return this.#byToken.size
  }

  get(id: ClaimId): Claim | undefined {
    return this.#byId.get(id)
  }

  withToken(token: Token): Claim | undefined {
    return this.#byToken.get(token)
  }

  values(): IterableIterator<Claim> {
    return this.#byId.values()
  }

  checkRoom(
    { names, mode, options }: Pick<Acquire, 'names' | 'mode' | 'options'>,
    rules: WorkRules,
  ): Refused | undefined {
    if (this.#byId.size >= LIMITS.claimsMax) return limitReached('claims in the cluster', LIMITS.claimsMax)
    for (const name of names) {
      const queue = this.queues.get(name)
      if (queue === undefined) continue
      if (queue.count >= LIMITS.claimsPerNameMax)
        return limitReached('claims per name', LIMITS.claimsPerNameMax)
      if (mode.kind === 'member') continue
      const known = (queue.granted.first ?? queue.waiting.first)?.claim
      if (known !== undefined && !isSameUse(known, { mode, options }, queue, rules))
        return otherUse(name, useOf(known, queue))
      const tooMany = checkPermits(queue, mode)
      if (tooMany !== undefined) return tooMany
    }
    return undefined
  }

  enter(session: SessionId, request: ClaimRequest, at: number): Claim {
    const { slot, seq, names, mode, label, data, options, keyed, work, offer, isRun = false } = request
    const rank = options.steal ? RANK.stealing : options.upgradeToken > 0 ? RANK.first : options.priority
    const claim = newClaim({
      id: this.nextId++,
      session,
      slot,
      seq,
      names,
      mode,
      label,
      options,
      data,
      keyed,
      work,
      hasBegun: false,
      offer,
      isRun,
      rank,
      holdCount: 1,
      permitNumbers: undefined,
      since: at,
    })
    this.#dirtyRecords.touch(claim)
    this.#add(claim)
    return claim
  }

  /**
   * Restores the claims from records in any order. Claims enter in id order and are granted in token order,
   * so that lists are ordered as on a node that never stopped. Bounded searches depend on that order.
   */
  *restoreAll(
    records: readonly ClaimRecord[],
    onEntered: (claim: Claim) => void,
    onGranted: (claim: Claim) => void,
  ): Steps<void> {
    const holders: { readonly claim: Claim; readonly token: Token }[] = []
    const enter = (record: ClaimRecord): void => {
      const claim = newClaim(record)
      claim.isRecorded = true
      this.#add(claim)
      if (record.waitLimit !== undefined) this.limitWait(claim, record.waitLimit.at)
      if (record.token !== undefined) holders.push({ claim, token: record.token })
      else if (record.offer === undefined) this.countWait(claim)
      onEntered(claim)
    }
    yield* forEach(yield* sortedById(records), enter, workOf)
    const hold = ({ claim, token }: (typeof holders)[number]): void => {
      this.#hold(claim, token)
      onGranted(claim)
    }
    yield* forEach(yield* sorted(holders, (a, b) => a.token - b.token), hold, ({ claim }) => workOf(claim))
  }

  countWait(claim: Claim): void {
    this.waits.add(claim.since)
    if (!isCampaign(claim)) this.lockWaits.add(claim.since)
  }

  uncountWait(claim: Claim): void {
    this.waits.remove(claim.since)
    if (!isCampaign(claim)) this.lockWaits.remove(claim.since)
  }

  limitWait(claim: Claim, deadline: number): void {
    claim.waitLimit = this.#deadlines.add('wait', claim.id, deadline)
  }

  extendWait(claim: Claim, deadline: number): void {
    this.#dirtyRecords.touch(claim)
    this.#deadlines.move(claim.waitLimit!, deadline)
  }

  grant(claim: Claim, token: Token, at: number): GrantedReply {
    assert(isGrantable(claim), 'only a grantable claim is granted', { claim: claim.id })
    this.#dirtyRecords.touch(claim)
    this.#endWait(claim)
    assert(token >= this.nextToken, 'P2: a token is greater than all before it', { token })
    this.nextToken = token + 1
    claim.since = at
    this.#hold(claim, token)
    for (const place of claim.places) this.reconsider(place.queue)
    return grantOf(claim)
  }

  /**
   * Moves a successor ahead of all other waiters, including earlier successors, but not ahead of waiting
   * steals. It gets a rank of its own, which saves searching for its place among equals.
   */
  promote(claim: Claim): void {
    this.#dirtyRecords.touch(claim)
    const ranks = claim.places.map(({ queue }) => queue.waiting.firstBelow(RANK.stealing)?.claim.rank ?? 0)
    for (const place of claim.places) place.queue.waiting.remove(place)
    claim.rank = Math.max(RANK.first, ...ranks.map((rank) => rank + 1))
    for (const place of claim.places) place.queue.waiting.enter(place)
  }

  setHoldCount(claim: Claim, count: number): void {
    this.#dirtyRecords.touch(claim)
    claim.holdCount = count
  }

  update(claim: Claim, data: string): void {
    this.#dirtyRecords.touch(claim)
    this.#dataHeapBytes -= claim.dataHeapBytes
    claim.dataHeapBytes = heapBytesOf(data)
    this.#dataHeapBytes += claim.dataHeapBytes
    this.#heldBytes += textBytes(data) - textBytes(claim.data)
    claim.data = data
  }

  setBegun(claim: Claim, hasBegun: boolean): void {
    this.#dirtyRecords.touch(claim)
    claim.hasBegun = hasBegun
  }

  /** `keyed` must have the same key as before. */
  setKeyed(claim: Claim, keyed: KeyFields): void {
    this.#dirtyRecords.touch(claim)
    claim.keyed = keyed
  }

  downgrade(claim: Claim): void {
    this.#dirtyRecords.touch(claim)
    claim.mode = SHARED
    for (const place of claim.places) this.reconsider(place.queue)
  }

  /** Queues the first waiter for examination, because it may have become grantable. */
  reconsider(queue: Queue): void {
    if (queue.waiting.first !== undefined) this.newWaiters.add(queue.waiting.first.claim)
  }

  leave(claim: Claim): void {
    this.#dirtyRecords.remove(claim)
    this.#endWait(claim)
    this.#byId.delete(claim.id)
    this.#dataHeapBytes -= claim.dataHeapBytes
    this.#heldBytes -= claimBytes(claim)
    this.#reservedResultBytes -= reservationOf(claim)
    if (claim.token !== undefined) this.#byToken.delete(claim.token)
    if (claim.options.minHoldMs > 0) this.minHolds.remove(claim.id)
    this.queueKeys.remove(claim)
    this.leasedKeys.remove(claim)
    for (const place of claim.places) {
      if (claim.mode.kind === 'permits' && claim.token !== undefined) this.#returnPermits(place.queue, claim)
      this.queues.leave(place)
      this.reconsider(place.queue)
    }
    // Changes and replies may keep the claim in memory for a while, so drop its references to the queues.
    claim.places = NOWHERE
  }

  #add(claim: Claim): void {
    if (claim.offer === undefined) claim.places = claim.names.map((name) => this.queues.enter(name, claim))
    this.#byId.add(claim.id, claim)
    this.queueKeys.add(claim)
    this.leasedKeys.add(claim)
    this.#dataHeapBytes += claim.dataHeapBytes
    this.#heldBytes += claimBytes(claim)
    this.#reservedResultBytes += reservationOf(claim)
  }

  #hold(claim: Claim, token: Token): void {
    for (const place of claim.places) {
      place.queue.waiting.remove(place)
      if (claim.mode.kind === 'permits') this.#takePermits(place.queue, claim, claim.mode)
    }
    this.#heldBytes += permitsBytes(claim)
    claim.token = token
    this.#byToken.add(token, claim)
    this.minHolds.add(claim)
    for (const place of claim.places) place.queue.listOf(claim).append(place)
  }

  /** Assigns free permit numbers to the claim. A restored claim gets its recorded numbers back. */
  #takePermits(queue: Queue, claim: Claim, { permits }: PermitsMode): void {
    const { extras } = queue
    extras.permitNumbers ??= new PermitNumbers()
    if (claim.permitNumbers === undefined) claim.permitNumbers = extras.permitNumbers.take(permits)
    else extras.permitNumbers.occupy(claim.permitNumbers)
  }

  #returnPermits(queue: Queue, claim: Claim): void {
    const numbers = queue.permitNumbers!
    numbers.giveBack(claim.permitNumbers!)
    if (numbers.isUnused) queue.extras.permitNumbers = undefined
  }

  #endWait(claim: Claim): void {
    if (claim.waitLimit === undefined) return
    this.#deadlines.remove(claim.waitLimit)
    claim.waitLimit = undefined
  }
}

/**
 * Refuses a claim for more permits than the resized semaphore has, because it would block the queue forever.
 */
export function checkPermits({ name, capacity }: Queue, mode: Mode): Refused | undefined {
  if (mode.kind !== 'permits' || capacity === undefined || mode.permits <= capacity.permits) return undefined
  return exceedsCapacity(name, capacity.permits)
}

/** True if the claim is a successor, an upgrade or a steal. */
export function isBeforeAll(claim: Claim | undefined): boolean {
  return claim !== undefined && claim.rank >= RANK.first
}

export function grantOf({ id, token, permitNumbers }: Claim): GrantedReply {
  const granted = { kind: 'granted', claim: id, token: token! } as const
  return permitNumbers === undefined ? granted : { ...granted, permitNumbers }
}

function newClaim(record: Omit<ClaimRecord, 'kind' | 'token' | 'waitLimit'>): Claim {
  const { id, session, slot, seq, names, mode, label, options, data, rank, holdCount, permitNumbers, since } =
    record
  return {
    kind: 'claim',
    id,
    session,
    slot,
    seq,
    names,
    mode,
    label,
    options,
    data,
    keyed: record.keyed,
    work: record.work,
    hasBegun: record.hasBegun,
    offer: record.offer,
    isRun: record.isRun,
    dataHeapBytes: heapBytesOf(data),
    rank,
    holdCount,
    permitNumbers,
    places: NOWHERE,
    token: undefined,
    since,
    waitLimit: undefined,
    previous: undefined,
    next: undefined,
    taskPlace: undefined,
    isInGrantQueue: false,
    isRecorded: false,
    isGone: false,
    dirty: undefined,
  }
}
