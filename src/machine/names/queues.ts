/**
 * There is one queue for each name. A claim enters the queues of all its names in the same log entry. It is in their
 * lists `waiting` until it is granted, and then in `granted`; group members are in `members`. A queue exists while it
 * has claims, or the name has a cooldown, a suspension, a stored result or a capacity.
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
  /** The acquire that made it. While it waits, that is the newest request of the slot. Both are 0 for a key. */
  readonly slot: number
  readonly seq: number
  readonly names: readonly string[]
  /** An exclusive claim may be downgraded to a shared one. */
  mode: Mode
  readonly label: string
  readonly options: AcquireOptions
  data: string
  /** Set if it is a key: a claim that a swap has made. */
  keyed: KeyFields | undefined
  /** Set if the machine keeps the record of its work. */
  readonly work: WorkRun | undefined
  /** Its strict work may have taken effect, so the key is unknown if the claim ends without an outcome. */
  hasBegun: boolean
  /** Set if a host waits for a scheduled run. Such a claim has no place in any queue, and is never granted. */
  readonly offer: Offer | undefined
  /** It holds its name for a scheduled run. */
  readonly isRun: boolean
  /** Stored, because `heapBytesOf` may read the whole text. */
  dataHeapBytes: number
  /**
   * Claims with a greater rank are first, whenever they arrived. The rank is the priority, or greater than all
   * priorities.
   */
  rank: number
  /** How many times its owner holds it. */
  holdCount: number
  /** A claim on a semaphore has these numbers while it is held. */
  permitNumbers: readonly number[] | undefined
  /** One per name, in the order of `names`, once it has entered its queues. */
  places: readonly QueuePlace[]
  /** Undefined while it waits. */
  token: Token | undefined
  /** Cluster time since which it waits or is held. */
  since: number
  /** Set while it waits with a limit. */
  waitLimit: Deadline | undefined
  /** Its neighbours in `SessionClaims`. Those in a queue are in `places`. */
  previous: Claim | undefined
  next: Claim | undefined
  /** Undefined if it has no owner. */
  taskPlace: TaskPlace | undefined
  /** While it waits: whether it is in a group that has not begun. See `GrantQueue`. */
  isInGrantQueue: boolean
}

/** The claims of one owner in one session. */
export interface Task {
  readonly held: LinkedList<TaskPlace>
  readonly waiting: LinkedList<TaskPlace>
}

/** The place of a claim in its task. */
export interface TaskPlace extends Linked<TaskPlace> {
  readonly claim: Claim
  readonly task: Task
}

export type NameAttributeRecord = CooldownRecord | SuspensionRecord | StoredResultRecord | CapacityRecord

/** What a name can have without any claim on it. */
export type NameAttribute =
  ((CooldownRecord | SuspensionRecord) & TimedRecord) | ResultAttribute | CapacityAttribute

type CapacityAttribute = CapacityRecord & TimedRecord & { readonly untilAt?: never }

interface TimedRecord extends Bookkeeping {
  readonly deadline: Deadline | undefined
}

/** The place of a claim in one queue: a node of `LinkedClaims`. */
export interface QueuePlace {
  readonly claim: Claim
  readonly queue: Queue
  previous: QueuePlace | undefined
  next: QueuePlace | undefined
}

/**
 * A list of waiters gets an index of its ranks at the first length, and loses it at the second. Shorter lists are searched: an index takes
 * 600 bytes or more, and nothing counts them.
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

  /** Inserts by rank, then by arrival. Fast for any length, because most claims come last, or last of their rank. */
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

  /** The first place whose rank is less than this. */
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

/** The claims from this place on. */
export function* claimsFrom(first: QueuePlace | undefined): Generator<Claim, void> {
  for (let place = first; place !== undefined; place = place.next) yield place.claim
}

/** The order is the same in all queues that two claims share, so claims on several names can't block each other. */
export function isBefore(a: Claim, b: Claim): boolean {
  return a.rank === b.rank ? a.id < b.id : a.rank > b.rank
}

/** Few names have these fields. */
class QueueExtras {
  /** In the order of their tokens. They neither wait nor block others. */
  members: LinkedClaims | undefined
  /** The claims of `granted` and `waiting` that are queue keys, in the same order. See `QueueKeys`. */
  keys: LinkedClaims | undefined
  /** Set while the name is a semaphore with holders. */
  permitNumbers: PermitNumbers | undefined
  cooldown: (CooldownRecord & TimedRecord) | undefined
  suspension: (SuspensionRecord & TimedRecord) | undefined
  capacity: CapacityAttribute | undefined
}

/** All names without claims share this list, which stays empty. */
const NO_CLAIMS = new LinkedClaims()

/** There may be millions of names that have only a stored result, so a queue has its lists and its extras only while it needs them. */
export class Queue implements HashEntry<Queue> {
  /** In the order of their grants. */
  granted = NO_CLAIMS
  /** By rank, then in the order of arrival, which is that of claim ids. */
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

  /** Code that changes one of the extras gets them here. */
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

  /** The number of all claims. */
  get count(): number {
    return this.granted.count + this.waiting.count + (this.#extras?.members?.count ?? 0)
  }

  /** Nobody may be granted the name now. */
  get isBlocked(): boolean {
    return (this.#extras?.cooldown ?? this.#extras?.suspension) !== undefined
  }

  /** It has neither claims nor attributes. */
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

  /** Frees what only claims need, if there are none. */
  shrink(): void {
    if (this.count > 0) return
    this.granted = NO_CLAIMS
    this.waiting = NO_CLAIMS
    if (!this.isBlocked && this.capacity === undefined) this.#extras = undefined
  }
}

export class Queues {
  readonly #byName: LinearHashTable<Queue>
  /** Ordered by code units. */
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

  /** In no particular order. */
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

  /** Creates the queue if there is none. */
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
