import { type Linked, LinkedList } from '../../collections/linked-list.js'
import type { ClaimId } from '../commands/command.js'
import { BYTES } from '../held-bytes.js'
import type { Claim } from '../names/queues.js'
import type { Bookkeeping, ChangeTracker } from '../records/dirty-records.js'
import type { SummaryRecord, WaiterGroupRecord } from '../records/generated.js'
import { forEach, type Steps, sortedById } from '../steps.js'

/**
 * A batch of waiters in the grant queue. A group is immutable, so some of its claims may have left or been
 * granted since.
 */
export interface WaiterGroup extends WaiterGroupRecord, Bookkeeping, Linked<WaiterGroup> {}

interface ClaimsById {
  nextId: ClaimId
  get(id: ClaimId): Claim | undefined
}

/**
 * The waiters that may have become grantable. They are examined in groups, oldest first within a group. There
 * may be hundreds of thousands, so each full group is a separate record in checkpoints.
 */
export class GrantQueue {
  readonly #claims: ClaimsById
  readonly #dirtyRecords: ChangeTracker<WaiterGroup>
  readonly #groupMax: number
  /** The remaining waiters of the group that is being examined, in reverse order. */
  #current: ClaimId[] = []
  readonly #full = new LinkedList<WaiterGroup>()
  #newest: ClaimId[] = []

  /** `groupMax` is the size of a full group, which is sorted in one step. */
  constructor(claims: ClaimsById, dirtyRecords: ChangeTracker<WaiterGroup>, groupMax: number) {
    this.#claims = claims
    this.#dirtyRecords = dirtyRecords
    this.#groupMax = groupMax
  }

  get isEmpty(): boolean {
    return this.#current.length + this.#full.size + this.#newest.length === 0
  }

  get isLong(): boolean {
    return this.#full.size > 0
  }

  get heldBytes(): number {
    return this.#full.size * this.#groupMax * BYTES.queuedId
  }

  /** The groups that are stored in the summary record, because they have no record of their own. */
  get summary(): Pick<SummaryRecord, 'currentGroup' | 'newestGroup'> {
    return { currentGroup: [...this.#current], newestGroup: [...this.#newest] }
  }

  /** The ids of all queued claims. This takes linear time, and is meant for checking invariants. */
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
   * Takes the next claim from the queue, which must not be empty. Returns undefined if that claim no longer
   * waits.
   */
  take(): Claim | undefined {
    if (this.#current.length === 0) this.#beginGroup()
    const claim = this.#claims.get(this.#current.pop()!)
    return claim?.token === undefined ? claim : undefined
  }

  /** Call this after the claims are restored. */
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
