/**
 * Each name has one queue. A claim enters the queues of all its names in the same log entry. It is in their
 * `waiting` lists until it is granted, and then in `granted`, or in `members` for a group. A queue exists
 * only while its name has a claim or an attribute.
 */

import { type HashEntry, hashOfKey, LinearHashTable } from '../../collections/linear-hash-map.js'
import type { Linked, LinkedList } from '../../collections/linked-list.js'
import { OrderedKeys } from '../../collections/ordered-keys.js'
import type { PermitNumbers } from '../claims/permit-numbers.js'
import { RankMap } from '../claims/rank-map.js'
import type { AcquireOptions, ClaimId, Mode, Offer, SessionId, Token, WorkRun } from '../commands/command.js'
import type { Deadline } from '../deadlines.js'
import type { Bookkeeping } from '../records/dirty-records.js'
import type {
  CapacityRecord,
  CooldownRecord,
  KeyFields,
  StoredResultRecord,
  SuspensionRecord,
} from '../records/generated.js'
import type { ResultAttribute } from './result-attribute.js'

export interface Claim extends Bookkeeping {
  readonly kind: 'claim'
  readonly id: ClaimId
  readonly session: SessionId
  /**
   * The slot and seq of the acquire that made the claim. That acquire stays the slot's newest request while
   * the claim waits. Both are 0 for a Redis or etcd key.
   */
  readonly slot: number
  readonly seq: number
  readonly names: readonly string[]
  mode: Mode
  readonly label: string
  readonly options: AcquireOptions
  data: string
  /** Set if the claim is a Redis or etcd key. */
  keyed: KeyFields | undefined
  /** Set if the claim is for `once` work whose outcome the machine records. */
  readonly work: WorkRun | undefined
  /**
   * True if non-repeatable work may have taken effect. If the claim then ends without an outcome, the outcome
   * is recorded as unknown.
   */
  hasBegun: boolean
  /** Set if the claim is a host's offer to run a schedule. An offer is in no queue, and is never granted. */
  readonly offer: Offer | undefined
  /** True if the claim holds its name for a scheduled run. */
  readonly isRun: boolean
  /** The size of `data`, cached because `heapBytesOf` may scan the whole string. */
  dataHeapBytes: number
  /**
   * Waiters with a higher rank go first. The rank is the claim's priority, or above all priorities for an
   * upgrade, a successor or a steal.
   */
  rank: number
  /** The number of reentrant holds by the claim's owner. */
  holdCount: number
  permitNumbers: readonly number[] | undefined
  /** The claim's place in each of its queues, in the order of `names`. */
  places: readonly QueuePlace[]
  /** Undefined while the claim waits. */
  token: Token | undefined
  /** The cluster time of the grant, or of the claim's arrival while it waits. */
  since: number
  waitLimit: Deadline | undefined
  /** The neighbours in `SessionClaims`. The neighbours in queues are in `places`. */
  previous: Claim | undefined
  next: Claim | undefined
  /** Undefined if the claim has no owner. */
  taskPlace: TaskPlace | undefined
  /** True if the waiter is in a group of the `GrantQueue` whose examination has not begun. */
  isInGrantQueue: boolean
}

/** The claims of one owner in one session. */
export interface Task {
  readonly held: LinkedList<TaskPlace>
  readonly waiting: LinkedList<TaskPlace>
}

export interface TaskPlace extends Linked<TaskPlace> {
  readonly claim: Claim
  readonly task: Task
}

export type NameAttributeRecord = CooldownRecord | SuspensionRecord | StoredResultRecord | CapacityRecord

/** State that a name can have even without any claim. */
export type NameAttribute =
  ((CooldownRecord | SuspensionRecord) & TimedRecord) | ResultAttribute | CapacityAttribute

type CapacityAttribute = CapacityRecord & TimedRecord & { readonly untilAt?: never }

interface TimedRecord extends Bookkeeping {
  readonly deadline: Deadline | undefined
}

export interface QueuePlace {
  readonly claim: Claim
  readonly queue: Queue
  previous: QueuePlace | undefined
  next: QueuePlace | undefined
}

/**
 * A list of waiters gets an index of its ranks when it grows to this length, and drops it at
 * `UNINDEXED_LENGTH`. Short lists have none, because an index takes at least 600 bytes that `heldBytes` does
 * not count.
 */
const INDEXED_LENGTH = 16
const UNINDEXED_LENGTH = 8

/** A doubly linked list, because 100,000 claims may leave from its middle. */
export class LinkedClaims {
  first: QueuePlace | undefined = undefined
  last: QueuePlace | undefined = undefined
  /** The last place of each rank. Undefined while the list is short. */
  #lastOfRank: RankMap<QueuePlace> | undefined = undefined
  count = 0

  append(place: QueuePlace): void {
    this.#insert(place, this.last)
  }

  /**
   * Inserts by rank, and then by arrival. This is fast at any length, because most claims go to the end of
   * the list or of their rank.
   */
  enter(place: QueuePlace): void {
    const { rank } = place.claim
    this.#insert(place, this.#placeBefore(place.claim))
    if (place.next?.claim.rank !== rank) this.#lastOfRank?.set(rank, place)
    if (this.count === INDEXED_LENGTH) this.#lastOfRank ??= this.#index()
  }

  remove(place: QueuePlace): void {
    const { rank } = place.claim
    if (this.#lastOfRank?.get(rank) === place) {
      if (place.previous?.claim.rank === rank) this.#lastOfRank.set(rank, place.previous)
      else this.#lastOfRank.delete(rank)
    }
    if (place.previous === undefined) this.first = place.next
    else place.previous.next = place.next
    if (place.next === undefined) this.last = place.previous
    else place.next.previous = place.previous
    place.previous = undefined
    place.next = undefined
    if (--this.count === UNINDEXED_LENGTH) this.#lastOfRank = undefined
  }

  firstBelow(rank: number): QueuePlace | undefined {
    let place = this.#lastOfRank?.from(rank) ?? this.first
    while (place !== undefined && place.claim.rank >= rank) place = place.next
    return place
  }

  [Symbol.iterator](): Generator<Claim, void> {
    return claimsFrom(this.first)
  }

  #index(): RankMap<QueuePlace> {
    const lastOfRank = new RankMap<QueuePlace>()
    for (let place = this.first; place !== undefined; place = place.next)
      if (place.next?.claim.rank !== place.claim.rank) lastOfRank.set(place.claim.rank, place)
    return lastOfRank
  }

  #placeBefore(claim: Claim): QueuePlace | undefined {
    let place = this.last
    if (place === undefined || !isBefore(claim, place.claim)) return place
    if (this.#lastOfRank !== undefined) place = this.#lastOfRank.from(claim.rank)
    while (place !== undefined && isBefore(claim, place.claim)) place = place.previous
    return place
  }

  #insert(place: QueuePlace, previous: QueuePlace | undefined): void {
    const next = previous === undefined ? this.first : previous.next
    place.previous = previous
    place.next = next
    if (previous === undefined) this.first = place
    else previous.next = place
    if (next === undefined) this.last = place
    else next.previous = place
    this.count++
  }
}

export function* claimsFrom(first: QueuePlace | undefined): Generator<Claim, void> {
  for (let place = first; place !== undefined; place = place.next) yield place.claim
}

/**
 * Orders waiters by rank, and then by arrival. The order is the same in all queues, so two waiters on several
 * names never wait for each other.
 */
export function isBefore(a: Claim, b: Claim): boolean {
  return a.rank === b.rank ? a.id < b.id : a.rank > b.rank
}

/** The fields of a queue that few names need. */
class QueueExtras {
  /** The members of a group, in token order. They neither wait nor block other claims. */
  members: LinkedClaims | undefined
  /** The queue keys among the holders and waiters, in the same order: see `QueueKeys`. */
  keys: LinkedClaims | undefined
  permitNumbers: PermitNumbers | undefined
  cooldown: (CooldownRecord & TimedRecord) | undefined
  suspension: (SuspensionRecord & TimedRecord) | undefined
  capacity: CapacityAttribute | undefined
}

/** All names without claims share this list, which stays empty. */
const NO_CLAIMS = new LinkedClaims()

/**
 * The claims and attributes of one name. Millions of names may have only a stored result, so the lists and
 * extras are allocated on demand.
 */
export class Queue implements HashEntry<Queue> {
  /** The holders, in the order of their grants. */
  granted = NO_CLAIMS
  /** The waiters, by rank and then by arrival. */
  waiting = NO_CLAIMS
  storedResult: ResultAttribute | undefined
  next: Queue | undefined
  #extras: QueueExtras | undefined

  constructor(
    readonly name: string,
    readonly hash: number,
  ) {}

  get key(): string {
    return this.name
  }

  /** Allocates the extras on demand, so use this getter only to change them. */
  get extras(): QueueExtras {
    this.#extras ??= new QueueExtras()
    return this.#extras
  }

  get members(): QueueExtras['members'] {
    return this.#extras?.members
  }

  get keys(): QueueExtras['keys'] {
    return this.#extras?.keys
  }

  get permitNumbers(): QueueExtras['permitNumbers'] {
    return this.#extras?.permitNumbers
  }

  get cooldown(): QueueExtras['cooldown'] {
    return this.#extras?.cooldown
  }

  get suspension(): QueueExtras['suspension'] {
    return this.#extras?.suspension
  }

  get capacity(): QueueExtras['capacity'] {
    return this.#extras?.capacity
  }

  get count(): number {
    return this.granted.count + this.waiting.count + (this.#extras?.members?.count ?? 0)
  }

  /** True while a cooldown or a suspension prevents all grants. */
  get isBlocked(): boolean {
    return (this.#extras?.cooldown ?? this.#extras?.suspension) !== undefined
  }

  get isEmpty(): boolean {
    return this.count === 0 && !this.isBlocked && (this.storedResult ?? this.#extras?.capacity) === undefined
  }

  listOf(claim: Claim): LinkedClaims {
    if (claim.token === undefined) return this.waiting
    if (claim.mode.kind !== 'member') return this.granted
    this.extras.members ??= new LinkedClaims()
    return this.extras.members
  }

  enter(place: QueuePlace): void {
    if (this.waiting === NO_CLAIMS) {
      this.granted = new LinkedClaims()
      this.waiting = new LinkedClaims()
    }
    this.waiting.enter(place)
  }

  /** Frees the lists and unused extras if the name has no claims. */
  shrink(): void {
    if (this.count > 0) return
    this.granted = NO_CLAIMS
    this.waiting = NO_CLAIMS
    if (!this.isBlocked && this.capacity === undefined) this.#extras = undefined
  }
}

export class Queues {
  readonly #byName: LinearHashTable<Queue>
  /** All names, ordered by code units. */
  readonly names: OrderedKeys<string>

  constructor(hashSeed: number) {
    this.#byName = new LinearHashTable(hashSeed)
    this.names = new OrderedKeys((name) => hashOfKey(hashSeed, name))
  }

  get size(): number {
    return this.#byName.size
  }

  get(name: string): Queue | undefined {
    return this.#byName.get(name)
  }

  /** The order may differ between nodes. */
  values(): IterableIterator<Queue> {
    return this.#byName.values()
  }

  enter(name: string, claim: Claim): QueuePlace {
    const place: QueuePlace = { claim, queue: this.getOrCreate(name), previous: undefined, next: undefined }
    place.queue.enter(place)
    return place
  }

  leave(place: QueuePlace): void {
    const { queue, claim } = place
    queue.listOf(claim).remove(place)
    this.deleteIfEmpty(queue)
  }

  deleteIfEmpty(queue: Queue): void {
    if (!queue.isEmpty) return queue.shrink()
    this.#byName.delete(queue.name)
    this.names.toggle(queue.name)
  }

  getOrCreate(name: string): Queue {
    const hash = this.#byName.hashOf(name)
    const found = this.#byName.get(name, hash)
    if (found !== undefined) return found
    const queue = new Queue(name, hash)
    this.#byName.add(queue)
    this.names.toggle(name)
    return queue
  }
}
