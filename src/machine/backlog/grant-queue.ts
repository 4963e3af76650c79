import { type Linked, LinkedList } from '../../collections/linked-list.js'
import type { ClaimId } from '../commands/command.js'
import { BYTES } from '../held-bytes.js'
import type { Claim } from '../names/queues.js'
import type { Bookkeeping, ChangeTracker } from '../records/dirty-records.js'
import type { SummaryRecord, WaiterGroupRecord } from '../records/generated.js'
import { forEach, type Steps, sortedById } from '../steps.js'

/** Waiters that are examined together. A group never changes, so some of its claims may have left or been granted. */
export interface WaiterGroup extends WaiterGroupRecord, Bookkeeping, Linked<WaiterGroup> {}

/** What the grant queue needs of `Claims`. */
interface ClaimsById {
  nextId: ClaimId
  get(id: ClaimId): Claim | undefined
}

/**
 * The waiters that may be granted next. They are examined in groups, and within a group the oldest one first.
 * There may be hundreds of thousands, so each full group that waits has a record of its own.
 */
export class GrantQueue {
  readonly #claims: ClaimsById
  readonly #dirtyRecords: ChangeTracker<WaiterGroup>
  readonly #groupMax: number
  /** The rest of the group that is being examined, the next one last. */
  #current: ClaimId[] = []
  readonly #full = new LinkedList<WaiterGroup>()
  /** Those of the last group, which is not full. */
  #newest: ClaimId[] = []

  /** `groupMax`: this many are sorted at once. */
  constructor(claims: ClaimsById, dirtyRecords: ChangeTracker<WaiterGroup>, groupMax: number) {
    this.#claims = claims
    this.#dirtyRecords = dirtyRecords
    this.#groupMax = groupMax
  }

  get isEmpty(): boolean {
    return this.#current.length + this.#full.size + this.#newest.length === 0
  }

  /** It has at least one full group. */
  get isLong(): boolean {
    return this.#full.size > 0
  }

  get heldBytes(): number {
    return this.#full.size * this.#groupMax * BYTES.queuedId
  }

  /** Those that are in no record of their own. */
  get summary(): Pick<SummaryRecord, 'currentGroup' | 'newestGroup'> {
    return { currentGroup: [...this.#current], newestGroup: [...this.#newest] }
  }

  /** All of them, for checks of invariants: this takes linear time. */
  get ids(): readonly ClaimId[] {
    return [...this.#current, ...[...this.#full].flatMap(({ claims }) => claims), ...this.#newest]
  }

  /** `claim` must be a waiter. */
  add(claim: Claim): void {
    if (claim.isInGrantQueue) return
    claim.isInGrantQueue = true
    if (this.#newest.push(claim.id) < this.#groupMax) return
    this.#dirtyRecords.touch(
      this.#append({ kind: 'waiterGroup', id: this.#claims.nextId++, claims: this.#newest }),
    )
    this.#newest = []
  }

  /**
   * The queue must not be empty. Undefined if the next one no longer waits. Claims that a grant adds are examined after all that
   * were in the queue before it.
   */
  take(): Claim | undefined {
    if (this.#current.length === 0) this.#beginGroup()
    const claim = this.#claims.get(this.#current.pop()!)
    return claim?.token === undefined ? claim : undefined
  }

  /** To be called after the claims are restored. */
  *restore({ currentGroup, newestGroup }: SummaryRecord, full: readonly WaiterGroupRecord[]): Steps<void> {
    this.#current = [...currentGroup]
    this.#newest = [...newestGroup]
    this.#mark(newestGroup, true)
    const restoreGroup = (record: WaiterGroupRecord): void => {
      this.#append(record).isRecorded = true
      this.#mark(record.claims, true)
    }
    yield* forEach(yield* sortedById(full), restoreGroup, ({ claims }) => claims.length)
  }

  #append({ kind, id, claims }: WaiterGroupRecord): WaiterGroup {
    const bookkeeping = { isRecorded: false, isGone: false, dirty: undefined }
    const group: WaiterGroup = { kind, id, claims, previous: undefined, next: undefined, ...bookkeeping }
    this.#full.append(group)
    return group
  }

  #beginGroup(): void {
    const { oldest } = this.#full
    if (oldest === undefined) [this.#current, this.#newest] = [this.#newest, this.#current]
    else {
      this.#dirtyRecords.remove(oldest)
      this.#full.remove(oldest)
      this.#current = [...oldest.claims]
    }
    this.#mark(this.#current, false)
    this.#current.sort((a, b) => b - a)
  }

  #mark(ids: readonly ClaimId[], isInGrantQueue: boolean): void {
    for (const id of ids) {
      const claim = this.#claims.get(id)
      if (claim !== undefined) claim.isInGrantQueue = isInGrantQueue
    }
  }
}
