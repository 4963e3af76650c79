import type { ClaimId } from './commands/command.js'
import { BYTES } from './held-bytes.js'
import { type Linked, LinkedList } from './linked-list.js'
import type { Claim } from './queues.js'
import type { Bookkeeping, ChangeTracker } from './records/dirty-records.js'
import type { RoundRecord, SummaryRecord } from './records/generated.js'
import { forEach, type Steps, sortedById } from './steps.js'

/** Waiters that are decided together. A round never changes, so some of its claims may have left or been granted. */
export interface Round extends RoundRecord, Bookkeeping, Linked<Round> {}

/** What candidates need of `Claims`. */
interface ClaimsById {
  nextId: ClaimId
  get(id: ClaimId): Claim | undefined
}

/**
 * The waiters that may be granted next; not the candidates of Raft. They are decided in rounds, and within a round the oldest one first.
 * There may be hundreds of thousands, so each full round that waits has a record of its own.
 */
export class Candidates {
  readonly #claims: ClaimsById
  readonly #dirtyRecords: ChangeTracker<Round>
  readonly #roundMax: number
  /** The rest of the round that is being decided, the next one last. */
  #current: ClaimId[] = []
  readonly #full = new LinkedList<Round>()
  /** Those of the last round, which is not full. */
  #newest: ClaimId[] = []

  /** `roundMax`: this many are sorted at once. */
  constructor(claims: ClaimsById, dirtyRecords: ChangeTracker<Round>, roundMax: number) {
    this.#claims = claims
    this.#dirtyRecords = dirtyRecords
    this.#roundMax = roundMax
  }

  get isEmpty(): boolean {
    return this.#current.length + this.#full.size + this.#newest.length === 0
  }

  get heldBytes(): number {
    return this.#full.size * this.#roundMax * BYTES.candidate
  }

  /** Those that are in no record of their own. */
  get summary(): Pick<SummaryRecord, 'round' | 'candidates'> {
    return { round: [...this.#current], candidates: [...this.#newest] }
  }

  /** All of them, for checks of invariants: this takes linear time. */
  get ids(): readonly ClaimId[] {
    return [...this.#current, ...[...this.#full].flatMap(({ claims }) => claims), ...this.#newest]
  }

  /** `claim` must be a waiter. */
  add(claim: Claim): void {
    if (claim.isCandidate) return
    claim.isCandidate = true
    if (this.#newest.push(claim.id) < this.#roundMax) return
    this.#dirtyRecords.touch(this.#append({ kind: 'round', id: this.#claims.nextId++, claims: this.#newest }))
    this.#newest = []
  }

  /**
   * There must be a candidate. Undefined if the next one no longer waits. Claims that become candidates by a grant are decided after
   * all that were candidates before it.
   */
  take(): Claim | undefined {
    if (this.#current.length === 0) this.#beginRound()
    const claim = this.#claims.get(this.#current.pop()!)
    return claim?.token === undefined ? claim : undefined
  }

  /** To be called after the claims are restored. */
  *restore({ round, candidates }: SummaryRecord, full: readonly RoundRecord[]): Steps<void> {
    this.#current = [...round]
    this.#newest = [...candidates]
    this.#mark(candidates, true)
    const restoreRound = (record: RoundRecord): void => {
      this.#append(record).isRecorded = true
      this.#mark(record.claims, true)
    }
    yield* forEach(yield* sortedById(full), restoreRound, ({ claims }) => claims.length)
  }

  #append({ kind, id, claims }: RoundRecord): Round {
    const bookkeeping = { isRecorded: false, isGone: false, dirty: undefined }
    const round: Round = { kind, id, claims, previous: undefined, next: undefined, ...bookkeeping }
    this.#full.append(round)
    return round
  }

  #beginRound(): void {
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

  #mark(ids: readonly ClaimId[], isCandidate: boolean): void {
    for (const id of ids) {
      const claim = this.#claims.get(id)
      if (claim !== undefined) claim.isCandidate = isCandidate
    }
  }
}
